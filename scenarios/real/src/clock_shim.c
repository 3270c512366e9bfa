/* The wall clock of one process, as its run wants it: preloaded, it answers for the clock functions of the C
 * library. What they show is in a file that the host writes and this maps. The monotonic clock is left alone:
 * Java and Python wait for ever when it is wrong.
 *
 * Not every process reads its clock through the C library (Go does not). So the calls are counted, and the
 * host can tell whether anybody felt what it did. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

struct shown {
    volatile uint64_t version; /* odd while the host writes */
    volatile int64_t anchor;   /* true time in nanoseconds at which the rest was set */
    volatile int64_t shows;    /* what the clock showed then */
    volatile int64_t rate;     /* speed in parts per million of true speed; 0 is frozen */
    volatile uint64_t reads;   /* how often it was read */
};

static struct shown *shown;

__attribute__((constructor)) static void begin(void) {
    const char *path = getenv("LOCKLAB_CLOCK");
    int file = path ? open(path, O_RDWR | O_CLOEXEC) : -1;
    if (file < 0) return;
    void *memory = mmap(0, sizeof *shown, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    close(file);
    if (memory != MAP_FAILED) shown = memory;
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = syscall(SYS_clock_gettime, clock, time);
    if (result || !shown || (clock != CLOCK_REALTIME && clock != CLOCK_REALTIME_COARSE)) return result;
    __atomic_add_fetch(&shown->reads, 1, __ATOMIC_RELAXED);
    int64_t now = time->tv_sec * 1000000000LL + time->tv_nsec, wall;
    uint64_t before;
    do {
        before = __atomic_load_n(&shown->version, __ATOMIC_ACQUIRE);
        wall = shown->shows + (int64_t)((now - shown->anchor) * (shown->rate / 1e6));
        __atomic_thread_fence(__ATOMIC_ACQUIRE);
    } while ((before & 1) || before != __atomic_load_n(&shown->version, __ATOMIC_RELAXED));
    if (!before) return 0; /* nobody has set it yet */
    time->tv_sec = wall / 1000000000LL;
    time->tv_nsec = wall % 1000000000LL;
    return 0;
}

int gettimeofday(struct timeval *restrict value, void *restrict zone) {
    struct timespec now;
    (void)zone;
    int result = clock_gettime(CLOCK_REALTIME, &now);
    if (!result && value) {
        value->tv_sec = now.tv_sec;
        value->tv_usec = now.tv_nsec / 1000;
    }
    return result;
}

time_t time(time_t *seconds) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (seconds) *seconds = now.tv_sec;
    return now.tv_sec;
}
