/* A server and a client for two machines, which may be real or virtual. */
#include "guest.h"

#include <ifaddrs.h>
#include <netdb.h>

/* serve NAME: on port 7000, answers each message with its name and its peer's address. Port 7001 is on 127.0.0.1. */
static void serve(char **args) {
    struct sockaddr_in address = loopback(7000);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    address.sin_addr.s_addr = INADDR_ANY;
    if (bind(listener, (void *)&address, sizeof address) || listen(listener, 8)) abort();
    listen_on(7001, 8);
    puts("listening");
    for (char byte;;) {
        int fd = accept(listener, (void *)&address, &(socklen_t){sizeof address});
        while (read(fd, &byte, 1) > 0) dprintf(fd, "%s sees %s", args[0], inet_ntoa(address.sin_addr));
        close(fd);
    }
}

static const char *connect_by_name(int fd, const char *host, const char *port) {
    struct addrinfo *found, hints = {.ai_flags = AI_ADDRCONFIG, .ai_family = AF_INET};
    if (getaddrinfo(host, port, &hints, &found)) return "unknown name";
    return connect(fd, found->ai_addr, found->ai_addrlen) ? strerror(errno) : "connected";
}

static const char *own_address(void) {
    struct ifaddrs *it;
    for (getifaddrs(&it); it; it = it->ifa_next)
        if (it->ifa_addr && it->ifa_addr->sa_family == AF_INET && !strcmp(it->ifa_name, "eth0"))
            return inet_ntoa(((struct sockaddr_in *)it->ifa_addr)->sin_addr);
    return "none";
}

/* obey: answers each command on stdin with one line. */
static void obey(char **) {
    char line[99], host[99], port[99];
    double sent = 0, least;
    for (int fd = -1; fgets(line, sizeof line, stdin);) {
        char reply[99] = {0};
        if (sscanf(line, "connect %98s %98s", host, port) == 2) {
            close(fd);
            puts(connect_by_name(fd = socket(AF_INET, SOCK_STREAM, 0), host, port));
        } else if (sscanf(line, "elapsed %lf", &least) == 1) {
            puts(now(CLOCK_MONOTONIC) - sent >= least ? "yes" : "no");
        } else if (!strcmp(line, "address\n")) {
            puts(own_address());
        } else if (!strcmp(line, "send\n")) {
            sent = now(CLOCK_MONOTONIC);
            puts(send(fd, "?", 1, MSG_NOSIGNAL) < 0 ? strerror(errno) : "sent");
        } else if (!strcmp(line, "close\n")) {
            close(fd), fd = -1;
            puts("closed");
        } else if (!strcmp(line, "keep-alive\n")) {
            set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
            for (int *it = (int[]){TCP_KEEPIDLE, TCP_KEEPINTVL, TCP_KEEPCNT, 0}; *it; it++)
                set_option(fd, IPPROTO_TCP, *it, 1);
            puts("set");
        } else if (!strcmp(line, "poll\n")) {
            puts(poll(&(struct pollfd){fd, POLLIN, 0}, 1, 200) ? "readable" : "silent");
        } else {
            long count = read(fd, reply, sizeof reply - 1);
            puts(count > 0 ? reply : count ? strerror(errno) : "end of stream");
        }
    }
}

int main(int, char **argv) {
    RUN_CASE(serve);
    RUN_CASE(obey);
    return 2;
}
