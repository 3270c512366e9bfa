/* Helpers for the test guests. Each guest runs the case that its first argument names. */
#pragma once
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define RUN_CASE(name) \
    if (!strcmp(argv[1], #name)) return setvbuf(stdout, NULL, _IOLBF, 0), name(argv + 2), 0

/* Prints an expression and its value, or the error if it is negative. */
#define SHOW(expression) show(#expression, (expression))

static inline void show(const char *what, long result) {
    if (result < 0) printf("%s: %s\n", what, strerror(errno));
    else printf("%s: %ld\n", what, result);
}

static inline double now(clockid_t clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

static inline struct sockaddr_in loopback(int port) {
    return (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
}

static inline int listen_on(int port, int backlog) {
    struct sockaddr_in address = loopback(port);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(fd, (void *)&address, sizeof address) || listen(fd, backlog)) abort();
    return fd;
}

static inline int connect_to(int fd, int port) {
    struct sockaddr_in address = loopback(port);
    return connect(fd, (void *)&address, sizeof address);
}

static inline void set_option(int fd, int level, int name, int value) {
    if (setsockopt(fd, level, name, &value, sizeof value)) abort();
}
