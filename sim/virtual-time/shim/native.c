/* Calls that the kernel executes, with paths translated and file times on the node's clock. */
#include "shim.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/uio.h>

/* Returns the rest of `path` if it starts with the components in `prefix`. A prefix may end in `*`
 * to match inside a component. */
static const char *strip_prefix(const char *path, const char *prefix) {
    for (; *prefix && *prefix != '*'; prefix++, path++)
        if (*path != *prefix) return NULL;
    return *prefix == '*' || *path == '/' || *path == '\0' ? path : NULL;
}

/* Returns the replacement of the first matching rule in PATH_RULES, and sets the rest of the path. */
static const char *find_rule(const char *path, const char **rest) {
    if (!path || *path != '/') return NULL;
    for (const char *prefix = (char *)(shared + PATH_RULES); *prefix;) {
        const char *replacement = prefix + string_length(prefix) + 1;
        if ((*rest = strip_prefix(path, prefix))) return replacement;
        prefix = replacement + string_length(replacement) + 1;
    }
    return NULL;
}

static const char *translate(const char *path, char buffer[2 * PATH_LIMIT]) {
    const char *rest = NULL, *replacement = find_rule(path, &rest);
    if (!replacement || !*replacement) return path;
    size_t length = string_length(replacement);
    if (length >= PATH_LIMIT || string_length(rest) >= PATH_LIMIT) return path;
    memcpy(buffer, replacement, length);
    memcpy(buffer + length, rest, string_length(rest) + 1);
    return buffer;
}

/* Whether a component of a path may be in SPECIAL_NAMES: see `overlay.rs`. */
static bool has_special_name(const char *path) {
    for (u64 hash = 0;; path++) {
        if (*path && *path != '/') {
            hash = (hash * NAME_HASH_FACTOR + (unsigned char)*path) % SPECIAL_NAME_BITS;
            continue;
        }
        if (hash && shared[SPECIAL_NAMES + hash / 64] >> hash % 64 & 1) return true;
        if (!*path) return false;
        hash = 0;
    }
}

bool is_special_path(const struct call *call, u64 route) {
    bool has_directory = route & ROUTE_PATH << 1;
    const char *path = (char *)call->args[has_directory], *rest = NULL;
    if (!(route & (ROUTE_PATH | ROUTE_PATH << 1)) || !path || !*path) return false;
    if (has_directory && *path != '/' && (int)call->args[0] != AT_FDCWD) return true;
    const char *replacement = find_rule(path, &rest);
    return (replacement && !*replacement) || has_special_name(path);
}

static bool is_fresh(struct timespec time) {
    return time.tv_sec > 0 && (u64)time.tv_sec * NANOS_PER_SECOND + time.tv_nsec >= shared[FRESH_SINCE];
}

/* Files that existed before the world keep their times: Python checks its caches against them. */
static void show_virtual_times(struct stat *status) {
    struct timespec *time = &status->st_mtim;
    if (time->tv_sec < 0)
        *time = (struct timespec){time->tv_sec + STAMP_SHIFT, time->tv_nsec / 1000 * 1000};
    else if (is_fresh(*time))
        *time = (struct timespec){.tv_sec = EPOCH_SECONDS};
    status->st_atim = status->st_ctim = *time;
}

static bool ends_with(const char *path, const char *suffix) {
    size_t length = string_length(path), tail = string_length(suffix);
    return length >= tail && strip_prefix(path + length - tail, suffix);
}

/* `/dev/shm` is stored on the same device as all other files, but must not seem so: MariaDB does not
 * sync a log on that device. The suffixes are those of its stored paths: see `directory.rs`. */
static void show_virtual_status(const char *path, struct stat *status) {
    show_virtual_times(status);
    if (path && (ends_with(path, "/.shm") || ends_with(path, "/dev/shm"))) status->st_dev++;
}

long execute(struct call call) {
    static char paths[2][2 * PATH_LIMIT]; /* Static, because signal stacks are small. */
    long *args = call.args;
    u64 route = shared[ROUTES + call.number % ROUTE_COUNT];
    for (int i = 0, used = 0; i < 4 && used < 2; i++)
        if (route & ROUTE_PATH << i) args[i] = (long)translate((char *)args[i], paths[used++]);

    long result = raw_syscall(call.number, args[0], args[1], args[2], args[3], args[4], args[5]);
    if (result == 0) switch (call.number) {
        case SYS_stat:
        case SYS_lstat: show_virtual_status((char *)args[0], (struct stat *)args[1]); break;
        case SYS_fstat: show_virtual_status(NULL, (struct stat *)args[1]); break;
        case SYS_newfstatat: show_virtual_status((char *)args[1], (struct stat *)args[2]); break;
        }
    return result;
}

/* Tells the host which bytes of a file a call is about to change. */
static long announce_write(const struct call *call, const struct stat *status, ucontext_t *context) {
    const long *args = call->args;
    long fd = args[0], flags = sys(fcntl, fd, F_GETFL), offset = args[3], length = args[2];
    if (call->number == SYS_writev || call->number == SYS_pwritev) {
        length = 0;
        for (int i = 0; args[1] && i < (int)args[2] && i < UIO_MAXIOV; i++)
            length += ((struct iovec *)args[1])[i].iov_len;
    }
    if (call->number == SYS_ftruncate) offset = args[1], length = status->st_size;
    else if (flags & O_APPEND) offset = status->st_size;
    else if (call->number == SYS_write || call->number == SYS_writev)
        offset = sys(lseek, fd, 0, SEEK_CUR);
    bool syncs = flags & SYNC_MARK && call->number != SYS_ftruncate;
    struct call request = {REQUEST_WRITE,
                           {fd, status->st_dev, status->st_ino, offset, length, syncs}};
    return ask_host(&request, context);
}

long write_file(const struct call *call, ucontext_t *context) {
    static struct stat status;
    if (sys(fstat, call->args[0], &status) || !S_ISREG(status.st_mode))
        return log_call(call->number, execute(*call));
    bool is_stamped = status.st_mtim.tv_sec < 0 || !shared[WRITES_REAL_FILES];
    if (shared[WATCHES_WRITES] && announce_write(call, &status, context)) return -ERRNO_RESTART;

    long result = execute(*call);
    u64 micros = (shared[WALL] + shared[CLOCK_READS]) / 1000;
    struct timespec times[2] = {{.tv_nsec = UTIME_OMIT},
                                {micros / 1000000 - STAMP_SHIFT, micros % 1000000 * 1000}};
    if (result >= 0 && is_stamped) sys(utimensat, call->args[0], 0, times);
    return log_call(call->number, result);
}

long log_call(long number, long result) {
    u64 error = result < 0 && result > -4096 ? -result : 0;
    if (shared[NATIVE_CALLS] < 2 * BUDGET)
        shared[NATIVE_LOG + shared[NATIVE_CALLS]++] = number | error << 32;
    return result;
}
