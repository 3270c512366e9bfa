/* The shim is the first code in every guest process. It loads the guest's program and turns each
 * of its system calls into a SIGSYS, which it answers itself, passes to the kernel, or forwards to
 * the host. Only one thread of a world runs at a time, so nothing here needs a lock.
 *
 * There is no libc (its headers supply constants only), and nobody applies relocations: static
 * data must not contain pointers. */
#pragma once
#define _GNU_SOURCE
#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <ucontext.h>

#include "abi.h"

#pragma GCC visibility push(hidden)

typedef uint64_t u64;

#define shared ((u64 *)SHARED_ADDRESS)
#define NANOS_PER_SECOND 1000000000L
#define PATH_LIMIT 4096
#define SIGNAL_BIT(signal) (1UL << ((signal) - 1))
/* The shim depends on these signals, so a guest can never block them. */
#define RESERVED_SIGNALS (SIGNAL_BIT(SIGSYS) | SIGNAL_BIT(SIGSEGV))

struct call {
    long number;
    long args[6];
};

/* gate.c: the only instructions from which a system call reaches the kernel. */
long raw_syscall(long number, long a, long b, long c, long d, long e, long f);
long raw_clone(long flags, void *stack, long tls, void (*start)(void *), void *argument);
/* Debuggers recognise the frame of a signal by this symbol. */
void gate_sigreturn(void) __asm__("__restore_rt");
void gate_syscall_and_resume(void);
extern greg_t gate_resume_address;
_Noreturn void jump_to_registers(const greg_t *registers);
void trap_system_calls(void);
void *memcpy(void *to, const void *from, size_t size);
void *memset(void *to, int byte, size_t size);
size_t string_length(const char *text);

#define sys(...) sys_padded(__VA_ARGS__, 0, 0, 0, 0, 0, 0, 0)
#define sys_padded(name, a, b, c, d, e, f, ...) \
    raw_syscall(SYS_##name, (long)(a), (long)(b), (long)(c), (long)(d), (long)(e), (long)(f))

/* channel.c: requests to the host, and its orders. `context` is null while loading. */
long ask_host(const struct call *call, ucontext_t *context);
long await_reply(long slot, ucontext_t *context, bool has_turn);
extern long wake_offset;

/* native.c: calls that the kernel executes. */
long execute(struct call call);
long write_file(const struct call *call, ucontext_t *context);
bool is_special_path(const struct call *call, u64 route);
long log_call(long number, long result);

/* shortcut.c: calls whose answers the host has given in advance. */
bool try_shortcut(const struct call *call, long *result);

/* clock.c */
u64 read_clock(long clock);
bool budget_is_spent(void);
long virtual_clock_gettime(int clock, struct timespec *time);
long virtual_gettimeofday(struct timeval *time, struct timezone *zone);
long virtual_time(long *time);
void *build_vdso(void);

/* threads.c */
void die_with_host(void);
void set_signal_mask(u64 mask);
long start_thread(long slot, long flags, long stack, long tls, const ucontext_t *context);
long fork_process(void);
long exec_program(char *path, char **arguments, char **environment);
long restore_thread(long slot);
extern struct saved_thread {
    void *jump_buffer[5];
    long thread_pointer;
} saved_threads[MAX_THREADS];

/* trap.c */
void install_handlers(void);
/* Nonzero for each descriptor that the host emulates. The host writes it. */
extern unsigned char emulated_fds[MAX_FDS];
