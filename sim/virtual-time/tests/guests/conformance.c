/* Cases whose output must be the same on the real kernel and in virtual time. */
#include "guest.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <spawn.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/time.h>
#include <sys/timerfd.h>

static char buffer[1 << 16];
static int client, server;

/* Lets packets on the loopback interface arrive. */
static void settle(void) { usleep(30000); }

static int events(int fd) {
    struct pollfd entry = {fd, POLLIN | POLLOUT | POLLRDHUP, 0};
    settle();
    poll(&entry, 1, 0);
    return entry.revents;
}

static int port_of(int fd) {
    struct sockaddr_in address;
    getsockname(fd, (void *)&address, &(socklen_t){sizeof address});
    return ntohs(address.sin_port);
}

static int pending_error(int fd) {
    getsockopt(fd, SOL_SOCKET, SO_ERROR, &errno, &(socklen_t){sizeof errno});
    return errno ? -1 : 0;
}

static void connect_pair(void) {
    int listener = listen_on(0, 1);
    client = socket(AF_INET, SOCK_STREAM, 0);
    connect_to(client, port_of(listener));
    server = accept(listener, NULL, NULL);
    close(listener);
    signal(SIGPIPE, SIG_IGN);
}

static void orderly_close(char **) {
    connect_pair();
    SHOW(events(client));
    SHOW(write(server, "hello", 5));
    SHOW(shutdown(server, SHUT_WR));
    SHOW(write(server, "x", 1));
    SHOW(events(client));
    SHOW(recv(client, buffer, 2, MSG_PEEK));
    SHOW(recv(client, buffer, 9, MSG_WAITALL));
    SHOW(read(client, buffer, 9));
    SHOW(write(client, "back", 4));
    SHOW(read(server, buffer, 9));
    close(server);
    SHOW(write(client, "x", 1));
    SHOW(events(client));
    SHOW(read(client, buffer, 9));
    SHOW(write(client, "x", 1));
    SHOW(events(client));
}

/* The calls that the shim answers by itself on the socket that was used last. */
static void request_and_reply(char **) {
    connect_pair();
    struct pollfd entry = {client, POLLIN, 0};
    SHOW(write(client, "a", 1) + send(client, "bc", 2, MSG_NOSIGNAL) + write(client, "d", 1));
    SHOW(poll(&entry, 1, 0));
    SHOW(ioctl(client, FIONBIO, &(int){1}));
    SHOW(read(client, buffer, 9));
    SHOW(fcntl(client, F_GETFL) & O_NONBLOCK);
    SHOW(recv(server, buffer, 4, MSG_WAITALL));
    SHOW(write(server, buffer, 4));
    SHOW(poll(&entry, 1, -1));
    SHOW(read(client, buffer, 1) + recv(client, buffer + 1, 2, 0));
    SHOW(poll(&entry, 1, 0) * entry.revents);
    SHOW(recv(client, buffer + 3, 9, MSG_DONTWAIT));
    SHOW(read(client, buffer, 9));
    puts(buffer);

    if (!fork()) {
        setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
        if (write(client, "last ", 5) + write(client, "words", 5)) __builtin_trap();
    }
    wait(NULL);
    SHOW(recv(server, buffer, 10, MSG_WAITALL));
}

static void reset(char **) {
    connect_pair();
    SHOW(write(client, "unread", 6));
    SHOW(write(server, "last", 4));
    settle();
    close(server);
    SHOW(events(client));
    SHOW(read(client, buffer, 9));
    SHOW(read(client, buffer, 9));
    SHOW(read(client, buffer, 9));
    SHOW(write(client, "x", 1));
    SHOW(shutdown(client, SHUT_RDWR));

    connect_pair();
    setsockopt(server, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger));
    close(server);
    SHOW(read(client, buffer, 9));
}

static void connecting(char **) {
    /* A port that is bound but not listening refuses connections. */
    struct sockaddr_in any = loopback(0);
    int closed = socket(AF_INET, SOCK_STREAM, 0), fd = socket(AF_INET, SOCK_STREAM, 0);
    SHOW(bind(closed, (void *)&any, sizeof any));
    SHOW(events(fd));
    SHOW(read(fd, buffer, 1));
    SHOW(connect_to(fd, port_of(closed)));
    fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    SHOW(connect_to(fd, port_of(closed)));
    SHOW(events(fd));
    SHOW(pending_error(fd));
    SHOW(pending_error(fd));

    /* A connect hangs while the backlog is full, and is reset when the listener closes. */
    int listener = listen_on(0, 0), queued = socket(AF_INET, SOCK_STREAM, 0);
    SHOW(connect_to(queued, port_of(listener)));
    SHOW(events(listener));
    fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    SHOW(connect_to(fd, port_of(listener)));
    SHOW(events(fd));
    SHOW(connect_to(fd, port_of(listener)));
    SHOW(write(fd, "x", 1));
    close(listener);
    SHOW(read(queued, buffer, 1));

    struct addrinfo hints = {.ai_family = AF_INET}, *found;
    SHOW(getaddrinfo("localhost", NULL, &hints, &found));
    puts(inet_ntoa(((struct sockaddr_in *)found->ai_addr)->sin_addr));
}

static void back_pressure(char **) {
    connect_pair();
    struct timeval timeout = {.tv_usec = 20000};
    setsockopt(client, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    SHOW(read(client, buffer, 1));

    long sent = 0, received = 0, count;
    while (events(client) & POLLOUT)
        while ((count = send(client, buffer, sizeof buffer, MSG_DONTWAIT)) > 0) sent += count;
    while (received < sent) received += read(server, buffer, sizeof buffer);
    SHOW(received == sent);
    SHOW(events(client));
}

static void datagrams(char **) {
    struct sockaddr_in address = loopback(0), sender;
    client = socket(AF_INET, SOCK_DGRAM, 0);
    server = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0);
    SHOW(bind(server, (void *)&address, sizeof address));
    address = loopback(port_of(server));
    SHOW(bind(client, (void *)&address, sizeof address));
    SHOW(write(client, "x", 1));
    SHOW(read(server, buffer, 9));
    SHOW(sendto(client, buffer, 65508, 0, (void *)&address, sizeof address));
    SHOW(sendto(client, "first", 5, 0, (void *)&address, sizeof address));
    SHOW(connect_to(client, port_of(server)));
    SHOW(write(client, "", 0) + write(client, "third", 5));
    SHOW(events(server));
    SHOW(recv(server, buffer, 2, MSG_PEEK | MSG_TRUNC));
    SHOW(recvfrom(server, buffer, 9, 0, (void *)&sender, &(socklen_t){sizeof sender}));
    SHOW(ntohs(sender.sin_port) == port_of(client));
    SHOW(read(server, buffer, 9));
    struct msghdr message = {&sender, sizeof sender, &(struct iovec){buffer, 3}, 1, NULL, 0, 0};
    SHOW(recvmsg(server, &message, 0));
    SHOW(message.msg_flags);
    SHOW(events(server));
    SHOW(sendmsg(server, &message, 0));
    SHOW(read(client, buffer + 5, 9));
    puts(buffer);
    close(server);
    SHOW(write(client, "x", 1));
    SHOW(events(client));
    SHOW(read(client, buffer, 9));
    SHOW(recv(client, buffer, 9, MSG_DONTWAIT));
}

static void interfaces(char **) {
    struct ifreq entry = {0};
    struct ifconf list = {sizeof entry, {.ifcu_req = &entry}};
    int fd = socket(AF_INET, SOCK_DGRAM, 0);
    SHOW(ioctl(fd, SIOCGIFCONF, &list) ?: list.ifc_len);
    printf("%s %s\n", entry.ifr_name, inet_ntoa(((struct sockaddr_in *)&entry.ifr_addr)->sin_addr));
    SHOW(ioctl(fd, SIOCGIFFLAGS, &entry) ?: entry.ifr_flags);
    SHOW(ioctl(fd, SIOCGIFHWADDR, &entry) ?: entry.ifr_hwaddr.sa_family);
    SHOW(if_nametoindex("lo"));
    SHOW(if_nametoindex("none"));
    puts(if_indextoname(1, buffer));

    struct ifaddrs *found;
    SHOW(getifaddrs(&found));
    while (!found->ifa_addr || found->ifa_addr->sa_family != AF_INET) found = found->ifa_next;
    printf("%s %s ", found->ifa_name, inet_ntoa(((struct sockaddr_in *)found->ifa_addr)->sin_addr));
    puts(inet_ntoa(((struct sockaddr_in *)found->ifa_netmask)->sin_addr));
}

static void epoll(char **) {
    struct epoll_event event = {EPOLLIN | EPOLLET, {.u64 = 7}};
    int set = epoll_create1(0), counter = eventfd(0, EFD_NONBLOCK), ends[2], unread;
    SHOW(pipe(ends));
    SHOW(epoll_ctl(set, EPOLL_CTL_ADD, ends[0], &event));
    SHOW(epoll_ctl(set, EPOLL_CTL_ADD, ends[0], &event));
    SHOW(write(ends[1], "ab", 2));
    SHOW(events(set));
    SHOW(epoll_wait(set, &event, 1, 0));
    SHOW(epoll_wait(set, &event, 1, 10));
    SHOW(ioctl(ends[0], FIONREAD, &unread) ?: unread);
    close(ends[1]);
    SHOW(epoll_wait(set, &event, 1, -1) * event.events * event.data.u64);
    close(ends[0]);
    SHOW(events(ends[0]));

    event.events = EPOLLIN | EPOLLONESHOT;
    SHOW(epoll_ctl(set, EPOLL_CTL_ADD, counter, &event));
    SHOW(eventfd_write(counter, 2) + eventfd_write(counter, 3));
    SHOW(epoll_wait(set, &event, 1, 0));
    SHOW(epoll_wait(set, &event, 1, 0));
    eventfd_t value;
    SHOW(eventfd_read(dup(counter), &value) ?: (long)value);
    SHOW(eventfd_read(counter, &value));

    int timer = timerfd_create(CLOCK_MONOTONIC, 0);
    timerfd_settime(timer, 0, &(struct itimerspec){.it_value = {.tv_nsec = 1000000}}, NULL);
    SHOW(eventfd_read(timer, &value) ?: (long)value);

    SHOW(socketpair(AF_UNIX, SOCK_STREAM, 0, ends));
    SHOW(shutdown(ends[0], SHUT_WR));
    SHOW(events(ends[1]));
    close(ends[0]);
    SHOW(events(ends[1]));
    SHOW(send(ends[1], "x", 1, MSG_NOSIGNAL));
}

static int handled, wake_pipe[2];

static void on_signal(int) { handled += write(wake_pipe[1], "x", 1); }

static void interrupt_soon(int flags) {
    sigaction(SIGALRM, &(struct sigaction){.sa_handler = on_signal, .sa_flags = flags}, NULL);
    setitimer(ITIMER_REAL, &(struct itimerval){.it_value = {.tv_usec = 200000}}, NULL);
}

static void signals(char **) {
    SHOW(pipe(wake_pipe));
    interrupt_soon(SA_RESTART);
    SHOW(read(wake_pipe[0], buffer, 1));
    interrupt_soon(0);
    SHOW(read(wake_pipe[0], buffer, 1));
    interrupt_soon(SA_RESTART);
    SHOW(usleep(900000));

    sigset_t none, alarm_only;
    sigemptyset(&none);
    sigemptyset(&alarm_only);
    sigaddset(&alarm_only, SIGALRM);
    sigprocmask(SIG_BLOCK, &alarm_only, NULL);
    SHOW(raise(SIGALRM) + handled);
    SHOW(sigsuspend(&none));
    SHOW(raise(SIGALRM) + handled);
    SHOW(sigwaitinfo(&alarm_only, NULL));
    SHOW(kill(getpid(), SIGALRM) + read(signalfd(-1, &alarm_only, 0), buffer, 128));
    raise(SIGALRM);
    SHOW(sigprocmask(SIG_UNBLOCK, &alarm_only, NULL) + handled);
}

static _Thread_local const char *thread_name = "main";
static const char *_Atomic taker;

static void note_taker(int) { taker = thread_name; }

static sigset_t only(int signal) {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, signal);
    return set;
}

static void mask(int how, int signal) { pthread_sigmask(how, (sigset_t[]){only(signal)}, NULL); }

static void show_taker(const char *what) {
    while (!taker) settle();
    printf("%s: %s\n", what, taker);
    taker = NULL;
}

static void *keep_busy(void *name) {
    for (thread_name = name;;) usleep(100), getppid();
    return NULL;
}

static void *await_hangup(void *) {
    sigwaitinfo((sigset_t[]){only(SIGHUP)}, NULL);
    for (taker = "waiter";;) pause();
    return NULL;
}

/* Sends signals to the process, while its main thread waits. */
static void *send_signals(void *) {
    thread_name = "sender";
    for (int i = 0; i < 4; i++) settle(), kill(getpid(), SIGTERM), show_taker("kill");
    setitimer(ITIMER_REAL, &(struct itimerval){.it_value = {.tv_usec = 30000}}, NULL);
    show_taker("timer");
    for (int i = 0; i < 4; i++) {
        if (!fork()) settle(), _exit(0);
        show_taker("child");
    }
    kill(getpid(), SIGHUP), show_taker("awaited");
    for (int i = 0; i < 4; i++) settle(), kill(getpid(), SIGUSR1), show_taker("blocked in main");
    return NULL;
}

static void signal_threads(char **) {
    pthread_t thread;
    for (int *it = (int[]){SIGTERM, SIGALRM, SIGCHLD, SIGUSR1, SIGHUP, 0}; *it; it++) signal(*it, note_taker);
    mask(SIG_BLOCK, SIGHUP), mask(SIG_BLOCK, SIGUSR1);
    pthread_create(&thread, NULL, await_hangup, NULL);
    mask(SIG_UNBLOCK, SIGHUP), mask(SIG_UNBLOCK, SIGUSR1);
    pthread_create(&thread, NULL, keep_busy, "first");
    pthread_create(&thread, NULL, keep_busy, "second");
    pthread_create(&thread, NULL, send_signals, NULL);
    mask(SIG_BLOCK, SIGHUP), mask(SIG_BLOCK, SIGUSR1);
    pthread_join(thread, NULL);
}

static int status_of(int child) {
    int status;
    return waitpid(child, &status, 0) == child ? status : -1;
}

static void processes(char **) {
    int *common = mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    int parent = getpid(), child = fork(), ends[2];
    if (!child) _exit(*common = getppid() == parent ? 3 : 4);
    SHOW(status_of(child));
    SHOW(*common);

    if (!(child = fork())) pause();
    SHOW(waitpid(child, NULL, WNOHANG));
    SHOW(kill(child, SIGTERM) + status_of(child));
    SHOW(kill(child, 0));
    SHOW(wait(NULL));

    SHOW(pipe2(ends, O_CLOEXEC));
    SHOW(posix_spawnp(&child, "sleep", NULL, NULL, (char *[]){"sleep", "100", NULL}, environ));
    close(ends[1]);
    SHOW(read(ends[0], buffer, 1));
    SHOW(kill(child, SIGKILL) + status_of(child));
    SHOW(execl("/no/such/program", "program", NULL));
    SHOW(system("echo a b | tr a c; exit 2"));
}

int main(int, char **argv) {
    RUN_CASE(orderly_close);
    RUN_CASE(request_and_reply);
    RUN_CASE(reset);
    RUN_CASE(connecting);
    RUN_CASE(back_pressure);
    RUN_CASE(datagrams);
    RUN_CASE(interfaces);
    RUN_CASE(epoll);
    RUN_CASE(signals);
    RUN_CASE(signal_threads);
    RUN_CASE(processes);
    return 2;
}
