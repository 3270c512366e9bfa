/* The signal handlers: SIGSYS for system calls, SIGSEGV for the `rdtsc` instruction. */
#include "shim.h"

#include <sys/mman.h>
#include <sys/prctl.h>

enum { HAS_RESTORER = 0x04000000, CODE_USER_DISPATCH = 2, SYSCALL_INSTRUCTION_SIZE = 2 };

/* The kernel's `struct sigaction`, which differs from libc's. */
struct action {
    void *handler;
    u64 flags;
    void *restorer;
    u64 mask;
};

unsigned char emulated_fds[MAX_FDS];

/* What the guest believes to have installed for the reserved signals. */
static struct action guest_segv_action, guest_sys_action;

static u64 *signal_mask(ucontext_t *context) { return (u64 *)&context->uc_sigmask; }

static bool has_signal(ucontext_t *context) {
    return shared[PENDING_SIGNALS] & ~*signal_mask(context);
}

/* Reading the time stamp counter faults. Other faults are the guest's: the JVM relies on them. */
static void on_segv(int signal, siginfo_t *info, void *context) {
    greg_t *registers = ((ucontext_t *)context)->uc_mcontext.gregs;
    const unsigned char *code = (unsigned char *)registers[REG_RIP];
    bool is_privileged = info->si_code == SI_KERNEL && code[0] == 0x0f;
    bool is_rdtscp = is_privileged && code[1] == 0x01 && code[2] == 0xf9;
    if (is_rdtscp || (is_privileged && code[1] == 0x31)) {
        u64 ticks = read_clock(CLOCK_MONOTONIC);
        registers[REG_RAX] = (uint32_t)ticks;
        registers[REG_RDX] = ticks >> 32;
        if (is_rdtscp) registers[REG_RCX] = 0;
        registers[REG_RIP] += is_rdtscp ? 3 : 2;
        return;
    }
    void *handler = guest_segv_action.handler;
    if (handler == SIG_DFL || handler == SIG_IGN) {
        /* The instruction faults again, and the process dies. */
        sys(rt_sigaction, SIGSEGV, &(struct action){0}, 0, sizeof(u64));
        return;
    }
    if (guest_segv_action.flags & SA_RESETHAND) guest_segv_action.handler = SIG_DFL;
    ((void (*)(int, siginfo_t *, void *))handler)(signal, info, context);
}

static void install(int signal, void *handler, u64 flags, u64 mask) {
    struct action action = {handler, flags | SA_SIGINFO | SA_ONSTACK | HAS_RESTORER, gate_sigreturn,
                            mask};
    sys(rt_sigaction, signal, &action, 0, sizeof mask);
}

static long change_action(const struct call *call, ucontext_t *context) {
    int signal = call->args[0];
    struct action *wanted = (void *)call->args[1], *old = (void *)call->args[2], action = {0};
    if (wanted) action = *wanted;
    action.mask &= ~RESERVED_SIGNALS;

    if (signal == SIGSEGV || signal == SIGSYS) {
        struct action *kept = signal == SIGSEGV ? &guest_segv_action : &guest_sys_action;
        if (old) *old = *kept;
        if (wanted) *kept = action;
        if (wanted && signal == SIGSEGV) install(SIGSEGV, on_segv, SA_NODEFER, action.mask);
    } else {
        long error = sys(rt_sigaction, signal, wanted ? &action : NULL, old, sizeof action.mask);
        if (error) return error;
    }
    /* The host decides whether a signal interrupts a call, is ignored, or kills. */
    if (wanted) ask_host(&(struct call){SYS_rt_sigaction, {signal, (long)&action}}, context);
    return 0;
}

/* Changes the mask that the kernel restores when the SIGSYS handler returns. */
static long change_mask(int how, const u64 *set, u64 *old, ucontext_t *context) {
    u64 before = *signal_mask(context), after = before;
    if (set) switch (how) {
        case SIG_BLOCK: after |= *set; break;
        case SIG_UNBLOCK: after &= ~*set; break;
        case SIG_SETMASK: after = *set; break;
        default: return -EINVAL;
        }
    if (old) *old = before;
    *signal_mask(context) = after & ~RESERVED_SIGNALS;
    if (has_signal(context)) ask_host(&(struct call){.number = REQUEST_SIGNAL}, context);
    return 0;
}

static bool is_native(const struct call *call) {
    if ((u64)call->number >= ROUTE_COUNT) return false;
    if (call->number == SYS_mmap) return !(call->args[3] & MAP_SHARED);
    u64 route = shared[ROUTES + call->number];
    unsigned fd = call->args[0];
    bool is_real_fd = fd >= MAX_FDS || !emulated_fds[fd];
    return (route & ROUTE_NATIVE || (route & ROUTE_BY_FD && is_real_fd)) &&
           !is_special_path(call, route);
}

static long handle(const struct call *call, ucontext_t *context) {
    greg_t *registers = context->uc_mcontext.gregs;
    const long *args = call->args;

    if (has_signal(context) || (budget_is_spent() && call->number != REQUEST_YIELD)) {
        long request = has_signal(context) ? REQUEST_SIGNAL : REQUEST_YIELD;
        ask_host(&(struct call){.number = request}, context);
        return -ERRNO_RESTART;
    }
    switch (call->number) {
    case SYS_clock_gettime: return virtual_clock_gettime(args[0], (void *)args[1]);
    case SYS_gettimeofday: return virtual_gettimeofday((void *)args[0], (void *)args[1]);
    case SYS_time: return virtual_time((void *)args[0]);
    case SYS_getpid: return shared[PID];
    case SYS_gettid: return shared[TID];
    case SYS_rt_sigaction: return change_action(call, context);
    case SYS_rt_sigprocmask: return change_mask(args[0], (u64 *)args[1], (u64 *)args[2], context);
    case SYS_madvise:
        /* V8 would keep its heap out of a forked world. */
        if (args[2] == MADV_DONTFORK) return 0;
        break;
    /* These two must run in the guest's own context, after this handler has returned. */
    case SYS_rt_sigreturn: registers[REG_RIP] = (greg_t)gate_sigreturn; return call->number;
    case SYS_sigaltstack:
        gate_resume_address = registers[REG_RIP];
        registers[REG_RIP] = (greg_t)gate_syscall_and_resume;
        return call->number;
    }
    if (is_native(call))
        return shared[ROUTES + call->number] & ROUTE_WRITE ? write_file(call, context)
                                                           : log_call(call->number, execute(*call));
    long result;
    return try_shortcut(call, &result) ? log_call(call->number, result) : ask_host(call, context);
}

/* All signals are blocked in here. One that the host raises is delivered on return. */
static void on_system_call(int signal, siginfo_t *info, void *context) {
    (void)signal;
    if (info->si_code != CODE_USER_DISPATCH) {
        /* The host has found the thread in a loop that waits for another: see `spin.rs`. */
        ask_host(&(struct call){.number = REQUEST_SPIN}, context);
        return;
    }
    greg_t *registers = ((ucontext_t *)context)->uc_mcontext.gregs;
    struct call call = {info->si_syscall,
                        {registers[REG_RDI], registers[REG_RSI], registers[REG_RDX],
                         registers[REG_R10], registers[REG_R8], registers[REG_R9]}};
    long result = handle(&call, context);
    if (result == -ERRNO_RESTART) {
        registers[REG_RIP] -= SYSCALL_INSTRUCTION_SIZE;
        result = call.number;
    }
    registers[REG_RAX] = result;
}

void install_handlers(void) {
    install(SIGSYS, on_system_call, 0, ~0UL);
    install(SIGSEGV, on_segv, SA_NODEFER, 0);
    if (sys(prctl, PR_SET_TSC, PR_TSC_SIGSEGV)) sys(exit_group, EXIT_NO_TSC_TRAP);
    trap_system_calls();
}
