/* Creates threads and processes on the host's orders. Each new one waits for its first turn. */
#include "shim.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/prctl.h>

/* The bytes below a stack pointer that the code above it may be using, with a margin. */
enum { RED_ZONE = 256 };

struct saved_thread saved_threads[MAX_THREADS];

void die_with_host(void) {
    sys(prctl, PR_SET_PDEATHSIG, SIGKILL);
    if ((u64)sys(getppid) != shared[HOST_PID]) sys(exit_group, 1);
}

void set_signal_mask(u64 mask) { sys(rt_sigprocmask, SIG_SETMASK, &mask, 0, sizeof mask); }

struct new_thread {
    long slot;
    u64 signal_mask;
    gregset_t registers;
};

static void run_new_thread(void *argument) {
    struct new_thread *thread = argument;
    trap_system_calls();
    await_reply(thread->slot, NULL, false);
    set_signal_mask(thread->signal_mask);
    jump_to_registers(thread->registers);
}

long start_thread(long slot, long flags, long stack, long tls, const ucontext_t *context) {
    struct new_thread *thread = (struct new_thread *)((stack - RED_ZONE) & -16L) - 1;
    thread->slot = slot;
    thread->signal_mask = *(const u64 *)&context->uc_sigmask;
    memcpy(thread->registers, context->uc_mcontext.gregs, sizeof thread->registers);
    thread->registers[REG_RSP] = stack;
    return raw_clone(flags, thread, tls, run_new_thread, thread);
}

/* Every guest process is a child of the host, which reaps it. `wait` is emulated. */
long fork_process(void) {
    long child = sys(clone, CLONE_PARENT | SIGCHLD);
    if (child == 0) {
        die_with_host();
        trap_system_calls();
    }
    return child;
}

static size_t count_of(char **strings) {
    size_t count = 0;
    while (strings && strings[count]) count++;
    return count;
}

/* Executes the shim again, with the program's arguments before its environment. */
long exec_program(char *path, char **arguments, char **environment) {
    size_t count = count_of(arguments), variables = count_of(environment);
    char number[] = "0000000";
    for (size_t rest = count, at = sizeof number - 1; at--; rest /= 10) number[at] += rest % 10;
    size_t size = (count + variables + 1) * sizeof(char *);
    long list = sys(mmap, 0, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (list <= 0) return -ENOMEM;
    memcpy((char **)list, arguments, count * sizeof(char *));
    memcpy((char **)list + count, environment, variables * sizeof(char *));
    char *own[] = {path, number, NULL};
    long error = sys(execveat, SHIM_FD, "", own, list, AT_EMPTY_PATH);
    sys(munmap, list, size);
    return error;
}

static void run_restored_thread(void *saved) {
    trap_system_calls();
    __builtin_longjmp(((struct saved_thread *)saved)->jump_buffer, 1);
}

/* A fork copies only one thread, but the stacks of all. A waiting thread has its whole state on its
 * stack, in the frame of the SIGSYS handler, so a new thread can continue from there. */
long restore_thread(long slot) {
    const long flags = CLONE_VM | CLONE_FS | CLONE_FILES | CLONE_SIGHAND | CLONE_THREAD |
                       CLONE_SYSVSEM | CLONE_SETTLS;
    struct saved_thread *saved = &saved_threads[slot];
    char *stack = (char *)saved->jump_buffer[2] - RED_ZONE;
    return raw_clone(flags, stack, saved->thread_pointer, run_restored_thread, saved);
}
