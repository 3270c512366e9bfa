/* A server and clients for the tests of network faults. */
#include "guest.h"

/* echo PORT: answers one connection after the other, and prints how each ends. */
static void echo(char **args) {
    static char buffer[4096];
    for (int listener = listen_on(atoi(args[0]), 8);;) {
        long fd = accept(listener, NULL, NULL), count;
        while ((count = read(fd, buffer, sizeof buffer)) > 0) send(fd, buffer, count, MSG_NOSIGNAL);
        printf("server: %s\n", count ? strerror(errno) : "end of stream");
        close(fd);
    }
}

/* client PORT STEP...: connects and performs the steps. */
static void client(char **args) {
    char reply[64] = {0};
    int fd = socket(AF_INET, SOCK_STREAM, 0), seconds;
    if (connect_to(fd, atoi(*args++))) return (void)printf("connect: %s\n", strerror(errno));
    puts("connected");
    for (; *args; args++) {
        if (sscanf(*args, "sleep=%d", &seconds)) {
            sleep(seconds);
        } else if (sscanf(*args, "user-timeout=%d", &seconds)) {
            set_option(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, 1000 * seconds);
        } else if (!strcmp(*args, "keep-alive")) {
            set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
            set_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, 10);
            set_option(fd, IPPROTO_TCP, TCP_KEEPINTVL, 2);
            set_option(fd, IPPROTO_TCP, TCP_KEEPCNT, 3);
        } else if (!strcmp(*args, "send")) {
            send(fd, "ping", 4, MSG_NOSIGNAL);
        } else if (!strcmp(*args, "drain")) {
            while (read(fd, reply, sizeof reply) > 0) {}
            puts("drained");
        } else {
            long count = read(fd, reply, sizeof reply - 1);
            printf("read: %s\n", count > 0 ? reply : count ? strerror(errno) : "end of stream");
        }
    }
}

enum { WORDS = 500000 };
static int numbers[WORDS], echoed[WORDS];

static void *send_numbers(void *fd) {
    SHOW(write(*(int *)fd, numbers, sizeof numbers));
    return NULL;
}

/* bulk PORT: sends more than all buffers hold, and checks the echo. */
static void bulk(char **args) {
    pthread_t sender;
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    for (int i = 0; i < WORDS; i++) numbers[i] = i;
    connect_to(fd, atoi(args[0]));
    pthread_create(&sender, NULL, send_numbers, &fd);
    recv(fd, echoed, sizeof echoed, MSG_WAITALL);
    pthread_join(sender, NULL);
    puts(memcmp(numbers, echoed, sizeof numbers) ? "corrupted" : "intact");
}

/* datagrams PORT PEER: sends the number of each second to PEER, and prints what it receives. */
static void datagrams(char **args) {
    struct sockaddr_in own = loopback(atoi(args[0])), peer = loopback(atoi(args[1]));
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0);
    if (bind(fd, (void *)&own, sizeof own)) abort();
    for (char second = 1, received;; second++) {
        sleep(1);
        while (read(fd, &received, 1) == 1) printf("%s got %d\n", args[0], received);
        usleep(100);
        sendto(fd, &second, 1, 0, (void *)&peer, sizeof peer);
    }
}

/* knock ADDRESS: sends a datagram to a port on which nothing listens. */
static void knock(char **args) {
    struct sockaddr_in peer = loopback(9);
    int fd = socket(AF_INET, SOCK_DGRAM, 0);
    peer.sin_addr.s_addr = inet_addr(args[0]);
    if (connect(fd, (void *)&peer, sizeof peer) || write(fd, "?", 1) < 0) abort();
    show("read", read(fd, &peer, 1));
}

int main(int, char **argv) {
    RUN_CASE(knock);
    RUN_CASE(datagrams);
    RUN_CASE(echo);
    RUN_CASE(client);
    RUN_CASE(bulk);
    return 2;
}
