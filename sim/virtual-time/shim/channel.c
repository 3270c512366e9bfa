/* The guest's side of the shared memory: send a request, then follow orders until one returns. */
#include "shim.h"

#include <linux/futex.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/uio.h>

/* Where this process's threads wait in WAKE. A fork and its template use different halves. */
long wake_offset;

/* Copies guest memory to DATA, if it fits. */
static void attach(long address, u64 size) {
    u64 *region = shared + DATA + shared[DATA_USED], words = 2 + (size + 7) / 8;
    if (!address || size > MAX_TRANSFER || shared[DATA_USED] + words > DATA_WORDS) return;
    region[0] = address;
    region[1] = size;
    memcpy(region + 2, (void *)address, size);
    shared[DATA_USED] += words;
}

static void attach_string(long address) {
    if (address) attach(address, string_length((char *)address) + 1);
}

/* Sends the inputs of frequent calls with the request. This only saves round trips: the host asks
 * for whatever else it needs. */
static void attach_inputs(const struct call *call) {
    const long *args = call->args;
    switch (call->number) {
    case SYS_write:
    case SYS_sendto: attach(args[1], args[2]); break;
    case SYS_writev:
        attach(args[1], args[2] * sizeof(struct iovec));
        for (int i = 0; args[1] && i < (int)args[2] && i < 16; i++) {
            const struct iovec *part = (struct iovec *)args[1] + i;
            attach((long)part->iov_base, part->iov_len);
        }
        break;
    case SYS_poll: attach(args[0], args[1] * sizeof(struct pollfd)); break;
    case SYS_epoll_ctl:
        if ((int)args[1] != EPOLL_CTL_DEL) attach(args[3], sizeof(struct epoll_event));
        break;
    case SYS_nanosleep: attach(args[0], sizeof(struct timespec)); break;
    case SYS_clock_nanosleep: attach(args[2], sizeof(struct timespec)); break;
    case SYS_readlink:
    case SYS_open: attach_string(args[0]); break;
    case SYS_openat: attach_string(args[1]); break;
    case SYS_rt_sigaction: attach(args[1], 4 * sizeof(u64)); break;
    case SYS_futex: {
        int operation = args[1] & FUTEX_CMD_MASK;
        if (operation != FUTEX_WAIT && operation != FUTEX_WAIT_BITSET) break;
        attach(args[0], sizeof(uint32_t));
        attach(args[3], sizeof(struct timespec));
    }
    }
}

/* Copies what the host left in DATA to guest memory. */
static void apply_writes(void) {
    const u64 *region = shared + DATA, *end = region + shared[DATA_USED];
    for (; region < end; region += 2 + (region[1] + 7) / 8)
        memcpy((void *)region[0], region + 2, region[1]);
    shared[DATA_USED] = 0;
}

static void end_turn(void) {
    __atomic_store_n(&shared[TURN], 0, __ATOMIC_RELEASE);
    sys(futex, &shared[TURN], FUTEX_WAKE, 1);
}

static void await_turn(long slot) {
    u64 *wake = &shared[WAKE + wake_offset + slot];
    while (!__atomic_exchange_n(wake, 0, __ATOMIC_ACQUIRE)) sys(futex, wake, FUTEX_WAIT, 0);
}

/* Turns this thread into part of a template, which only forks. Returns in a copy of the thread,
 * when that has received its first order. */
static __attribute__((noinline)) void save_thread(long slot) {
    enum { ARCH_GET_FS = 0x1003 };
    sys(arch_prctl, ARCH_GET_FS, &saved_threads[slot].thread_pointer);
    if (__builtin_setjmp(saved_threads[slot].jump_buffer) == 0) end_turn();
    /* Both the original and each copy wait inside this frame, which the jump buffer refers to. */
    for (;;) {
        await_turn(slot);
        if (shared[ORDER] != ORDER_FORK || !shared[ARGUMENTS + 2]) return;
        long child = fork_process();
        if (child == 0) {
            wake_offset = MAX_THREADS;
        } else {
            shared[RESULT] = child;
            end_turn();
        }
    }
}

long await_reply(long slot, ucontext_t *context, bool has_turn) {
    for (bool has_order = false;;) {
        if (!has_order) {
            if (has_turn) end_turn();
            await_turn(slot);
        }
        has_turn = true;
        has_order = false;
        apply_writes();

        struct call order = {.number = shared[NUMBER]};
        memcpy(order.args, shared + ARGUMENTS, sizeof order.args);
        const long *args = order.args;
        switch (shared[ORDER]) {
        case ORDER_RETURN: return args[0];
        case ORDER_RETURN_UNMASKED:
            set_signal_mask(args[1] & ~RESERVED_SIGNALS);
            set_signal_mask(~0UL);
            return args[0];
        case ORDER_RETURN_NATIVE: return log_call(order.number, execute(order));
        case ORDER_EXECUTE: shared[RESULT] = execute(order); break;
        case ORDER_READ: attach(args[0], args[1]); break;
        case ORDER_READ_STRING: attach_string(args[0]); break;
        case ORDER_START_THREAD:
            shared[RESULT] = start_thread(args[0], args[1], args[2], args[3], context);
            break;
        case ORDER_FORK: {
            long child = fork_process();
            if (child != 0) {
                shared[RESULT] = child;
                break;
            }
            slot = args[0];
            has_turn = false;
            if (args[1]) context->uc_mcontext.gregs[REG_RSP] = args[1];
            break;
        }
        case ORDER_EXEC:
            shared[RESULT] = exec_program((char *)args[0], (char **)args[1], (char **)args[2]);
            break;
        case ORDER_SAVE_THREAD:
            save_thread(slot);
            has_order = true;
            break;
        case ORDER_RESTORE_THREAD: shared[RESULT] = restore_thread(args[0]); break;
        }
    }
}

long ask_host(const struct call *call, ucontext_t *context) {
    shared[NUMBER] = call->number;
    memcpy(shared + ARGUMENTS, call->args, sizeof call->args);
    shared[SIGNAL_MASK] = context ? *(u64 *)&context->uc_sigmask : ~0UL;
    shared[DATA_USED] = 0;
    attach_inputs(call);
    return await_reply(shared[SLOT] % MAX_THREADS, context, true);
}
