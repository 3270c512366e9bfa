/* Socket cases whose output must be the same on the real kernel and in virtual time. */
#include "guest.h"

#include <sys/ioctl.h>
#include <sys/uio.h>

static char buffer[64];

static struct sockaddr_in own_address(int fd) {
    struct sockaddr_in address;
    getsockname(fd, (void *)&address, &(socklen_t){sizeof address});
    return address;
}

static int port_of(int fd) { return ntohs(own_address(fd).sin_port); }

static const char *host_of(int fd) { return inet_ntoa(own_address(fd).sin_addr); }

static int at(int (*call)(int, const struct sockaddr *, socklen_t), int fd, const char *host, int port) {
    struct sockaddr_in address = loopback(port);
    inet_aton(host, &address.sin_addr);
    return call(fd, (void *)&address, sizeof address);
}
#define BIND(...) at((void *)bind, __VA_ARGS__)
#define CONNECT(...) at((void *)connect, __VA_ARGS__)

static int with(int type, int option) {
    int fd = socket(AF_INET, type, 0);
    if (option) set_option(fd, SOL_SOCKET, option, 1);
    return fd;
}

static void loopback_addresses(char **) {
    int two = with(SOCK_STREAM, 0), three = with(SOCK_STREAM, 0), client = with(SOCK_STREAM, 0);
    puts(host_of(two));
    SHOW(BIND(two, "127.0.0.2", 0) ?: listen(two, 1));
    int port = port_of(two);
    SHOW(BIND(three, "127.0.0.3", port) ?: listen(three, 1));
    SHOW(BIND(with(SOCK_STREAM, 0), "0.0.0.0", port));
    SHOW(CONNECT(with(SOCK_STREAM, 0), "127.0.0.4", port));
    SHOW(CONNECT(client, "127.0.0.3", port));
    puts(host_of(two));
    puts(host_of(client));
    puts(host_of(accept(three, NULL, NULL)));
}

static void port_conflicts(char **) {
    int types[] = {SOCK_STREAM, SOCK_DGRAM}, options[] = {0, SO_REUSEADDR, SO_REUSEPORT};
    for (int i = 0; i < 2 * 3 * 3; i++) {
        int one = with(types[i / 9], options[i / 3 % 3]), two = with(types[i / 9], options[i % 3]);
        printf("case %d\n", i);
        BIND(one, "127.0.0.1", 0);
        int result = BIND(two, "127.0.0.1", port_of(one));
        SHOW(result);
        if (result || types[i / 9] == SOCK_DGRAM) continue;
        SHOW(listen(one, 1));
        SHOW(listen(two, 1));
    }
    int closed = listen_on(0, 1), port = port_of(closed);
    close(closed);
    SHOW(BIND(with(SOCK_STREAM, 0), "127.0.0.1", port));
}

static int get(int fd, int level, int name) {
    int value = -1;
    return getsockopt(fd, level, name, &value, &(socklen_t){sizeof value}) ?: value;
}

static int round_trip(int fd, int level, int name, int value) {
    printf("%d, ", get(fd, level, name));
    return setsockopt(fd, level, name, &value, sizeof value) ?: get(fd, level, name);
}

static void options(char **) {
    int fd = with(SOCK_STREAM, 0), udp = with(SOCK_DGRAM, 0);
    SHOW(round_trip(fd, SOL_SOCKET, SO_REUSEADDR, 5));
    SHOW(round_trip(fd, SOL_SOCKET, SO_REUSEPORT, 1));
    SHOW(round_trip(fd, SOL_SOCKET, SO_REUSEPORT, 0));
    SHOW(round_trip(fd, SOL_SOCKET, SO_KEEPALIVE, -1));
    SHOW(round_trip(fd, SOL_SOCKET, SO_RCVLOWAT, 1));
    SHOW(round_trip(fd, SOL_SOCKET, SO_TYPE, 2));
    SHOW(round_trip(fd, SOL_TCP, TCP_NODELAY, 2));
    SHOW(round_trip(fd, SOL_TCP, TCP_USER_TIMEOUT, 1234));
    SHOW(round_trip(fd, SOL_TCP, TCP_USER_TIMEOUT, -1));
    SHOW(round_trip(fd, SOL_IP, IP_TOS, 16));
    SHOW(round_trip(udp, SOL_SOCKET, SO_BROADCAST, 7));
    SHOW(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, "", 1));
    set_option(fd, SOL_SOCKET, SO_RCVBUF, 20000);
    set_option(fd, SOL_SOCKET, SO_SNDBUF, 30000);
    SHOW(get(fd, SOL_SOCKET, SO_RCVBUF) + get(fd, SOL_SOCKET, SO_SNDBUF));
    SHOW(get(fd, SOL_SOCKET, SO_PROTOCOL) * 100 + get(udp, SOL_SOCKET, SO_PROTOCOL));

    struct linger linger = {3, 7};
    setsockopt(fd, SOL_SOCKET, SO_LINGER, &linger, sizeof linger);
    SHOW(getsockopt(fd, SOL_SOCKET, SO_LINGER, &linger, &(socklen_t){sizeof linger}));
    SHOW(linger.l_onoff * 100 + linger.l_linger);

    /* A connection inherits the options of its listener. */
    SHOW(BIND(fd, "127.0.0.1", 0) ?: listen(fd, 1) ?: connect_to(with(SOCK_STREAM, 0), port_of(fd)));
    int accepted = accept(fd, NULL, NULL);
    SHOW(get(accepted, SOL_SOCKET, SO_REUSEADDR) + get(accepted, SOL_TCP, TCP_NODELAY));
    SHOW(get(fd, SOL_SOCKET, SO_ACCEPTCONN) * 10 + get(accepted, SOL_SOCKET, SO_ACCEPTCONN));
}

static void message_pairs(char **) {
    int types[] = {SOCK_DGRAM, SOCK_SEQPACKET}, ends[2], unread;
    for (int i = 0; i < 2; i++) {
        SHOW(socketpair(AF_UNIX, types[i] | SOCK_NONBLOCK, 0, ends));
        SHOW(get(ends[0], SOL_SOCKET, SO_TYPE));
        SHOW(write(ends[0], "a", 1) + send(ends[0], "", 0, 0) + write(ends[0], "long", 4));
        SHOW(writev(ends[0], (struct iovec[]){{"on", 2}, {"e", 1}}, 2));
        SHOW(ioctl(ends[1], FIONREAD, &unread) ?: unread);
        SHOW(recv(ends[1], buffer, 9, MSG_PEEK) + read(ends[1], buffer, 9));
        SHOW(read(ends[1], buffer, 9));
        SHOW(recv(ends[1], buffer, 2, MSG_TRUNC));
        SHOW(readv(ends[1], &(struct iovec){buffer, 9}, 1));
        puts(buffer);
        SHOW(read(ends[1], buffer, 9));
        close(ends[0]);
        SHOW(poll(&(struct pollfd){ends[1], POLLIN, 0}, 1, 0));
        SHOW(read(ends[1], buffer, 9));
        SHOW(send(ends[1], "x", 1, MSG_NOSIGNAL));
    }
}

int main(int, char **argv) {
    RUN_CASE(loopback_addresses);
    RUN_CASE(port_conflicts);
    RUN_CASE(options);
    RUN_CASE(message_pairs);
    return 2;
}
