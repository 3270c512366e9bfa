/* The assembly of the shim, and the few libc functions that it needs. */
#include "shim.h"

#include <sys/prctl.h>

#ifndef PR_SET_SYSCALL_USER_DISPATCH
#define PR_SET_SYSCALL_USER_DISPATCH 59
#define PR_SYS_DISPATCH_ON 1
#endif

extern char gate_start[], gate_end[];
greg_t gate_resume_address;

__asm__(".text\n"
        ".globl raw_syscall, raw_clone, __restore_rt, gate_syscall_and_resume\n"
        ".globl jump_to_registers, _start\n"
        "gate_start:\n"

        "raw_syscall:\n"
        "  mov %rdi, %rax; mov %rsi, %rdi; mov %rdx, %rsi; mov %rcx, %rdx\n"
        "  mov %r8, %r10; mov %r9, %r8; mov 8(%rsp), %r9\n"
        "  syscall\n"
        "  ret\n"

        "raw_clone:\n"
        "  push %rbx; push %r12\n"
        "  mov %rcx, %rbx; mov %r8, %r12; mov %rdx, %r8\n"
        "  xor %edx, %edx; xor %r10d, %r10d; mov $56, %eax\n"
        "  syscall\n"
        "  test %rax, %rax; jz 1f\n"
        "  pop %r12; pop %rbx\n"
        "  ret\n"
        "1:and $-16, %rsp; mov %r12, %rdi\n"
        "  call *%rbx\n"

        "__restore_rt:\n"
        "  mov $15, %eax\n"
        "  syscall\n"

        "gate_syscall_and_resume:\n"
        "  syscall\n"
        "  jmp *gate_resume_address(%rip)\n"

        "gate_end:\n"

        /* Loads a gregset_t as a system call that returns 0 would leave it. */
        "jump_to_registers:\n"
        "  mov %rdi, %r11\n"
        "  mov 0(%r11), %r8; mov 8(%r11), %r9; mov 16(%r11), %r10; mov 32(%r11), %r12\n"
        "  mov 40(%r11), %r13; mov 48(%r11), %r14; mov 56(%r11), %r15; mov 64(%r11), %rdi\n"
        "  mov 72(%r11), %rsi; mov 80(%r11), %rbp; mov 88(%r11), %rbx; mov 96(%r11), %rdx\n"
        "  mov 128(%r11), %rcx; mov 120(%r11), %rsp\n"
        "  xor %eax, %eax\n"
        "  jmp *%rcx\n"

        "_start:\n"
        "  mov %rsp, %rdi\n"
        "  call start_guest\n");

/* Each thread must call this: the setting is not inherited. */
void trap_system_calls(void) {
    if (sys(prctl, PR_SET_SYSCALL_USER_DISPATCH, PR_SYS_DISPATCH_ON, gate_start,
            (u64)gate_end - (u64)gate_start))
        sys(exit_group, EXIT_NO_DISPATCH);
}

void *memcpy(void *to, const void *from, size_t size) {
    void *start = to;
    __asm__ volatile("rep movsb" : "+D"(to), "+S"(from), "+c"(size) : : "memory");
    return start;
}

void *memset(void *to, int byte, size_t size) {
    void *start = to;
    __asm__ volatile("rep stosb" : "+D"(to), "+c"(size) : "a"(byte) : "memory");
    return start;
}

size_t string_length(const char *text) {
    size_t length = 0;
    while (text[length]) length++;
    return length;
}
