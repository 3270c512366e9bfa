/* Guests that use clocks, randomness, threads and files, and guests that misbehave. */
#include "guest.h"

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <x86intrin.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static char order[64];

static void *take_turns(void *name) {
    for (int i = 0; i < 8; i++) {
        pthread_mutex_lock(&mutex);
        strcat(order, name);
        sched_yield();
        pthread_mutex_unlock(&mutex);
        usleep(100);
    }
    return NULL;
}

/* Prints one line for each thing that differs between real runs. The seed decides the first seven. */
static void entropy(char **) {
    unsigned long random = 0, device = 0;
    struct stat status;
    pthread_t threads[3];
    if (getrandom(&random, 8, 0) + read(open("/dev/urandom", O_RDONLY), &device, 8) != 16) abort();
    for (int i = 0; i < 3; i++) pthread_create(&threads[i], NULL, take_turns, &"a\0b\0c"[2 * i]);
    for (int i = 0; i < 3; i++) pthread_join(threads[i], NULL);
    fstat(creat("file", 0600), &status);
    printf("%lx\n%lx\n%lx\n", random, device, *(unsigned long *)getauxval(AT_RANDOM));
    printf("%d\n%s\n%llu\n", getpid(), order, __rdtsc());
    printf("%ld.%ld\n", status.st_mtim.tv_sec, status.st_mtim.tv_nsec);
    printf("%p %p\n%s\n", (void *)&status, sbrk(0), getcwd(order, sizeof order));
}

static void print_elapsed(double wall, double monotonic) {
    printf("wall %.0f ", now(CLOCK_REALTIME) - wall);
    printf("monotonic %.0f\n", now(CLOCK_MONOTONIC) - monotonic);
}

/* Sleeps for 10 s, then until the wall clock shows 100 s after the start. */
static void sleeper(char **) {
    double wall = now(CLOCK_REALTIME), monotonic = now(CLOCK_MONOTONIC);
    sleep(10);
    print_elapsed(wall, monotonic);
    clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &(struct timespec){.tv_sec = wall + 100}, NULL);
    print_elapsed(wall, monotonic);
}

static void read_thrice(char **) {
    double first = now(CLOCK_REALTIME), monotonic = now(CLOCK_MONOTONIC);
    double second = now(CLOCK_REALTIME), third = now(CLOCK_REALTIME);
    printf("%.0f %.0f %.0f\n", second - first, third - first, now(CLOCK_MONOTONIC) - monotonic);
}

static void watch_clock(char **) {
    for (double end = now(CLOCK_MONOTONIC) + 1; now(CLOCK_MONOTONIC) < end;) {}
    puts("done");
}

static int *shared_count, log_fd;

static void *count_seconds(void *) {
    for (;; sleep(1))
        if (write(log_fd, "x", 1) == 1) ++*shared_count;
    return NULL;
}

/* A thread in a child process counts seconds in shared memory and in a file. The parent prints both
 * and a random number for each byte on stdin. */
static void counter(char **args) {
    /* With a path, the memory is a deleted file, as that of a named semaphore is. */
    int fd = args[0] ? open(args[0], O_RDWR | O_CREAT, 0600) : -1;
    if (args[0] && (ftruncate(fd, sizeof *shared_count) || unlink(args[0]))) return;
    shared_count = mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | (args[0] ? 0 : MAP_ANONYMOUS), fd, 0);
    if (args[0] && args[1]) close(fd);
    log_fd = creat("log", 0600);
    if (!fork()) {
        pthread_t thread;
        pthread_create(&thread, NULL, count_seconds, NULL);
        pthread_join(thread, NULL);
    }
    struct stat status;
    for (unsigned random; getchar() != EOF && !stat("log", &status) && getrandom(&random, 4, 0);)
        printf("%d %ld %x\n", *shared_count, status.st_size, random);
}

static void spin(char **) {
    for (volatile int forever = 1; forever;) {}
}

static _Atomic long turn;

static void await_turn(long own) {
    while (turn != own) _mm_pause();
}

static void *play(void *first) {
    for (long own = (long)first; own < 6; own += 2) await_turn(own), dprintf(1, "%ld ", own), turn++;
    return NULL;
}

static void alternate(char **) {
    pthread_t other;
    pthread_create(&other, NULL, play, (void *)1);
    play(0);
    pthread_join(other, NULL);
}

static void *count_forever(void *) {
    for (;; turn++) sched_yield();
    return NULL;
}

static void count_pauses(char **) {
    pthread_create(&(pthread_t){0}, NULL, count_forever, NULL);
    usleep(1000);
    long before = turn;
    for (int i = 0; i < 20000000; i++) _mm_pause();
    puts(turn == before ? "alone" : "interrupted");
}

static void pause_forever(char **) { await_turn(1); }

static void busy(char **) {
    for (;;) poll(&(struct pollfd){0, POLLIN, 0}, 1, 0);
}

/* Polls the clock for 10 ms, and prints the number of readings and the microseconds that have passed. */
static void poll_clock(char **) {
    struct timespec start, now;
    long reads = 0, micros = 0;
    for (clock_gettime(CLOCK_MONOTONIC, &start); micros < 10000; reads++) {
        clock_gettime(CLOCK_MONOTONIC, &now);
        micros = (now.tv_sec - start.tv_sec) * 1000000 + (now.tv_nsec - start.tv_nsec) / 1000;
    }
    printf("%ld %ld", reads, micros);
}

static void flood(char **) {
    for (;;) puts("again and again");
}

static void segfault(char **args) { **args = 0; }

static void unsupported(char **) { syscall(SYS_msgctl, -1, 0, 0); }

/* Netty's epoll transport probes for these. */
static void optional(char **) {
    SHOW(syscall(SYS_sendmmsg, -1, 0, 0, 0));
    SHOW(syscall(SYS_recvmmsg, -1, 0, 0, 0, 0));
}

/* Overwrites a count in the memory that it shares with the host. */
static void corrupt(char **) {
    enum { NATIVE_CALLS = 12 };
    ((volatile long *)0x200000000000)[NATIVE_CALLS] = 1L << 40;
    getppid();
}

/* forbid NUMBER COMMAND...: runs a command, for real, with one system call failing. */
static void forbid(char **args) {
    struct sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ, atoi(args[0]), 0, 1),
        BPF_STMT(BPF_RET, SECCOMP_RET_ERRNO | EPERM),
        BPF_STMT(BPF_RET, SECCOMP_RET_ALLOW),
    };
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &(struct sock_fprog){4, rules});
    execv(args[1], args + 1);
}

int main(int, char **argv) {
    RUN_CASE(entropy);
    RUN_CASE(sleeper);
    RUN_CASE(read_thrice);
    RUN_CASE(watch_clock);
    RUN_CASE(counter);
    RUN_CASE(spin);
    RUN_CASE(alternate);
    RUN_CASE(count_pauses);
    RUN_CASE(pause_forever);
    RUN_CASE(busy);
    RUN_CASE(poll_clock);
    RUN_CASE(flood);
    RUN_CASE(segfault);
    RUN_CASE(unsupported);
    RUN_CASE(optional);
    RUN_CASE(corrupt);
    RUN_CASE(forbid);
    return 2;
}
