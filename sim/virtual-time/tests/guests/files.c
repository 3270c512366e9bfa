/* Cases about files, their times and `/proc`, which print the same on the real kernel. */
#include "guest.h"

#include <linux/capability.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <utime.h>

static char directory[] = "/tmp/locklab-test-XXXXXX";

static void enter_directory(void) {
    if (!mkdtemp(directory) || chdir(directory)) abort();
}

/* In whole tenths of a second. A real file's time can lag the clock by a tick. */
static long age(const char *path) {
    struct stat status;
    if (stat(path, &status)) return -1;
    return (now(CLOCK_REALTIME) - status.st_mtim.tv_sec - status.st_mtim.tv_nsec / 1e9) * 10;
}

static void file_times(char **) {
    enter_directory();
    int fd = creat("file", 0600);
    SHOW(mkdir("lock", 0700));
    usleep(1100000);
    SHOW(age("file") >= 10 && age("lock") >= 10 && age("file") < 100);
    SHOW(write(fd, "x", 1));
    SHOW(age("file") < 10);
    SHOW(utime("lock", NULL));
    SHOW(age("lock") < 10);
    for (long ago = 3600; ago < 2000000000; ago *= 500) {
        struct stat status;
        struct timespec then[2] = {{.tv_nsec = UTIME_OMIT}, {time(NULL) - ago, 123456000}};
        SHOW(futimens(fd, then) || fstat(fd, &status));
        SHOW(status.st_mtim.tv_sec == then[1].tv_sec ? status.st_mtim.tv_nsec : 0);
    }
    SHOW(unlink("file") || rmdir("lock") || rmdir(directory));
}

static void socket_files(char **) {
    enter_directory();
    struct sockaddr_un name = {AF_UNIX, "socket"};
    struct stat status;
    int server = socket(AF_UNIX, SOCK_STREAM, 0), other = socket(AF_UNIX, SOCK_STREAM, 0);
    SHOW(connect(other, (void *)&name, sizeof name));
    SHOW(bind(server, (void *)&name, sizeof name));
    SHOW(!stat("socket", &status) && S_ISSOCK(status.st_mode));
    SHOW(syscall(SYS_newfstatat, server, NULL, &status, 0));
    SHOW(fstatat(server, "", &status, 0));
    SHOW(listen(server, 1));
    snprintf(name.sun_path, sizeof name.sun_path, "%s/socket", directory);
    SHOW(connect(socket(AF_UNIX, SOCK_STREAM, 0), (void *)&name, sizeof name));
    close(server);
    SHOW(connect(other, (void *)&name, sizeof name));
    SHOW(bind(other, (void *)&name, sizeof name));
    SHOW(unlink("socket") || rmdir(directory));
}

static void clock_reads(char **) {
    struct timespec first, second;
    clock_gettime(CLOCK_REALTIME, &first);
    clock_gettime(CLOCK_REALTIME, &second);
    SHOW(first.tv_nsec != second.tv_nsec);
    usleep(300000);
    SHOW(now(CLOCK_PROCESS_CPUTIME_ID) < 0.2);
    while (now(CLOCK_THREAD_CPUTIME_ID) < 0.01) {}
}

/* Returns the start of a file, with spaces for zero bytes. */
static char *text_of(const char *format, int pid) {
    static char text[4096];
    snprintf(text, sizeof text, format, pid);
    int fd = open(text, O_RDONLY), length = fd < 0 ? 0 : read(fd, text, sizeof text - 1);
    for (int i = 0; i < length; i++) text[i] = text[i] ? text[i] : ' ';
    text[length < 0 ? 0 : length] = '\0';
    return text;
}

static void process_files(char **) {
    int child = fork(), pid = 0, parent = 0, fields = 1;
    if (!child) _exit(pause());
    char name[32] = "", state = 0, host[65] = "";
    unsigned long start = 0, boot = 0;
    const char *status = text_of("/proc/%d/stat", child);
    sscanf(status, "%d %31s %c %d", &pid, name, &state, &parent);
    for (; *status; status++)
        if (*status == ' ' && ++fields == 22) start = atol(status);
    printf("%s has %d fields\n", name, fields);
    SHOW(pid == child && parent == getpid());
    sscanf(strstr(text_of("/proc/stat", 0), "btime"), "btime %lu", &boot);
    SHOW(labs((long)(boot + start / 100) - time(NULL)) < 5);
    puts(strrchr(text_of("/proc/%d/cmdline", child), '/'));
    SHOW(atoi(strstr(text_of("/proc/self/status", 0), "\nPid:") + 5) == getpid());
    gethostname(host, sizeof host);
    SHOW(strncmp(text_of("/proc/sys/kernel/hostname", 0), host, strlen(host)));
    SHOW(strlen(text_of("/proc/sys/kernel/random/boot_id", 0)));
    SHOW(!strncmp(text_of("/proc/cpuinfo", 0), "processor\t: 0\n", 14));
    SHOW(access("/sys/devices/system/cpu/cpu0", R_OK));
    kill(child, SIGKILL);
    waitid(P_PID, child, &(siginfo_t){0}, WEXITED | WNOWAIT);
    SHOW(strstr(text_of("/proc/%d/stat", child), ") Z ") != NULL);
    wait(NULL);
    SHOW(strlen(text_of("/proc/%d/stat", child)));
}

static void capabilities(char **) {
    struct __user_cap_data_struct data[2];
    for (int i = 0; i < 3; i++) {
        int pids[] = {0, getpid(), 1 << 30};
        struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, pids[i]};
        SHOW(syscall(SYS_capget, &header, data));
    }
}

static void syncs(char **) {
    enter_directory();
    int ends[2], fd = open("new", O_CREAT | O_RDWR | O_SYNC, 0600);
    char text[4] = "";
    SHOW(write(fd, "ab", 2));
    SHOW(fsync(fd) || fdatasync(fd) || syncfs(fd));
    SHOW(rename("new", "file") || fsync(open(".", O_RDONLY)));
    SHOW(access("new", F_OK));
    SHOW(pwrite(fd, "c", 1, 2));
    SHOW(read(open("file", O_RDONLY), text, 3));
    puts(text);
    SHOW(unlink("file") || rmdir(directory) || fsync(fd) || close(fd) || pipe(ends));
    SHOW(fsync(ends[1]));
    SHOW(fdatasync(socket(AF_INET, SOCK_STREAM, 0)));
    SHOW(fsync(open("/dev/null", O_WRONLY)));
    SHOW(fsync(99));
}

/* Maps the two pages of the file `f`, and performs a step for each letter of the argument. */
static void mapped_writes(char **argv) {
    int fd = open("f", O_RDWR), synchronous = open("f", O_RDWR | O_DSYNC);
    char *pages = mmap(NULL, 8192, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    for (const char *step = argv[0]; *step; step++) switch (*step) {
        case 'a' ... 'c': pages[0] = *step; break;
        case 'x' ... 'z': pages[4096] = *step; break;
        case '0' ... '1': msync(pages + (*step - '0') * 4096, 1, MS_SYNC); break;
        case 'A': msync(pages, 8192, MS_ASYNC); break;
        case 'D': if (pwrite(synchronous, "d", 1, 0) != 1) abort(); break;
        case 'F': fsync(fd); break;
        case 'S': sleep(20); break;
        case 'U': munmap(pages, 8192); break;
        default: abort();
        }
}

int main(int, char **argv) {
    RUN_CASE(capabilities);
    RUN_CASE(mapped_writes);
    RUN_CASE(syncs);
    RUN_CASE(file_times);
    RUN_CASE(socket_files);
    RUN_CASE(clock_reads);
    RUN_CASE(process_files);
    return 2;
}
