/* Calls whose answers the host has given in advance: see `shortcut.rs`. */
#include "shim.h"

#include <linux/futex.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

static bool is_lent(int fd) { return fd >= 0 && (u64)fd == shared[LENT_FD]; }

static u64 unread(void) { return shared[LENT_AVAILABLE] - shared[LENT_READ]; }

static bool try_read(char *buffer, u64 size, long *result) {
    if (!buffer || !size) return false;
    if (!unread()) {
        *result = -EAGAIN;
        return shared[LENT_NONBLOCKING];
    }
    *result = size < unread() ? size : unread();
    memcpy(buffer, (char *)(shared + LENT_INPUT) + shared[LENT_READ], *result);
    shared[LENT_READ] += *result;
    return true;
}

static bool try_write(const char *buffer, u64 size, long *result) {
    if (!buffer || size > LENT_CAPACITY - shared[LENT_WRITTEN]) return false;
    memcpy((char *)(shared + LENT_OUTPUT) + shared[LENT_WRITTEN], buffer, size);
    shared[LENT_WRITTEN] += size;
    *result = size;
    return true;
}

static bool try_poll(struct pollfd *entry, int timeout, long *result) {
    if (!entry || !is_lent(entry->fd) || entry->events & (POLLRDNORM | POLLWRNORM)) return false;
    entry->revents = entry->events & (POLLOUT | (unread() ? POLLIN : 0));
    *result = entry->revents != 0;
    return entry->revents || timeout == 0;
}

static bool has_no_waiter(u64 address) {
    if (shared[AWAITED_COUNT] > MAX_THREADS) return false;
    for (u64 i = 0; i < shared[AWAITED_COUNT]; i++)
        if (shared[AWAITED_FUTEXES + i] == address) return false;
    return true;
}

static bool is_idle_poll(int fd, int capacity, int timeout) {
    return fd >= 0 && (u64)fd == shared[IDLE_EPOLL] && capacity > 0 && timeout == 0;
}

bool try_shortcut(const struct call *call, long *result) {
    const long *args = call->args;
    *result = 0;
    switch (call->number) {
    case SYS_futex: return (args[1] & FUTEX_CMD_MASK) == FUTEX_WAKE && has_no_waiter(args[0]);
    case SYS_poll: return args[1] == 1 && try_poll((void *)args[0], args[2], result);
    case SYS_epoll_wait: return is_idle_poll(args[0], args[2], args[3]);
    case SYS_epoll_pwait: return !args[4] && is_idle_poll(args[0], args[2], args[3]);
    }
    if (!is_lent(args[0])) return false;
    int flags = args[3];
    switch (call->number) {
    case SYS_read: return try_read((char *)args[1], args[2], result);
    case SYS_recvfrom: return !flags && !args[4] && try_read((char *)args[1], args[2], result);
    case SYS_write: return try_write((char *)args[1], args[2], result);
    case SYS_sendto: return !(flags & ~MSG_NOSIGNAL) && try_write((char *)args[1], args[2], result);
    case SYS_ioctl:
        if ((unsigned)args[1] != FIONBIO || !args[2]) return false;
        shared[LENT_NONBLOCKING] = *(int *)args[2] != 0;
        return true;
    }
    return false;
}
