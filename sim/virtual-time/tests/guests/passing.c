/* Descriptors that are passed over Unix sockets. */
#include "guest.h"

static char text[64];
static int received[4];

static long send_fds(int socket, const char *data, int count, const int *fds) {
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof received)] = {0};
    *(struct cmsghdr *)control = (struct cmsghdr){CMSG_LEN(count * sizeof *fds), SOL_SOCKET, SCM_RIGHTS};
    memcpy(CMSG_DATA((struct cmsghdr *)control), fds, count * sizeof *fds);
    struct iovec part = {(void *)data, strlen(data)};
    struct msghdr message = {NULL, 0, &part, 1, control, CMSG_SPACE(count * sizeof *fds), 0};
    return sendmsg(socket, &message, MSG_NOSIGNAL);
}

/* Reads up to `size` bytes, with room for `room` descriptors, and prints all results. */
static void receive(int socket, int size, int room, int flags) {
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof received)] = {0};
    struct iovec part = {memset(text, 0, sizeof text), size};
    struct msghdr message = {NULL, 0, &part, 1, control, room ? CMSG_LEN(room * sizeof(int)) : 0, 0};
    SHOW(recvmsg(socket, &message, flags));
    struct cmsghdr *header = CMSG_FIRSTHDR(&message);
    int count = header && header->cmsg_len ? (header->cmsg_len - CMSG_LEN(0)) / sizeof(int) : 0;
    printf("'%s', %d descriptors in %zu bytes, flags %x\n", text, count, message.msg_controllen, message.msg_flags);
    for (int i = 0; i < count; i++) {
        received[i] = ((int *)CMSG_DATA(header))[i];
        printf("type %d.%d, cloexec %d\n", header->cmsg_level, header->cmsg_type, fcntl(received[i], F_GETFD));
    }
}

/* Sends the only writer of a new pipe, and returns its reader, which ends when that is closed. */
static int send_writer(int socket, const char *data) {
    int ends[2];
    if (pipe2(ends, O_NONBLOCK)) abort();
    SHOW(send_fds(socket, data, 1, &ends[1]));
    close(ends[1]);
    return ends[0];
}

static void passed_to_a_process(char **) {
    int ends[2], pipes[2], listener;
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    if (!fork()) {
        receive(ends[1], 9, 2, MSG_CMSG_CLOEXEC);
        int connection = accept(received[1], NULL, NULL);
        _exit(write(received[0], text, read(connection, text, 9)) < 0);
    }
    if (pipe(pipes)) abort();
    struct sockaddr_in address;
    getsockname(listener = listen_on(0, 1), (void *)&address, &(socklen_t){sizeof address});
    send_fds(ends[0], "go", 2, (int[]){pipes[1], listener});
    close(pipes[1]), close(listener);
    int client = socket(AF_INET, SOCK_STREAM, 0);
    if (connect_to(client, ntohs(address.sin_port)) || write(client, "hello", 5) < 0) abort();
    wait(NULL);
    SHOW(read(pipes[0], text, 9));
    SHOW(read(pipes[0], text, 9));
}

static void passed_with_bytes(char **) {
    int ends[2];
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    SHOW(write(ends[0], "ab", 2));
    send_writer(ends[0], "cde");
    send_writer(ends[0], "fgh");
    SHOW(write(ends[0], "ij", 2));
    receive(ends[1], 1, 1, 0);
    receive(ends[1], 9, 1, MSG_WAITALL);
    receive(ends[1], 9, 1, MSG_PEEK);
    receive(ends[1], 1, 1, 0);
    receive(ends[1], 9, 1, 0);
}

static void passed_with_messages(char **) {
    int types[] = {SOCK_DGRAM, SOCK_SEQPACKET}, ends[2];
    for (int i = 0; i < 2; i++) {
        socketpair(AF_UNIX, types[i], 0, ends);
        SHOW(write(ends[0], "ab", 2));
        send_writer(ends[0], "");
        int reader = send_writer(ends[0], "cde");
        for (int j = 0; j < 3; j++) receive(ends[1], 2, 1, 0);
        SHOW(write(received[0], "x", 1) + read(reader, text, 9));
    }
}

static void passed_and_dropped(char **) {
    int ends[2];
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    SHOW(send_fds(ends[0], "a", 1, (int[]){900}));
    SHOW(read(send_writer(ends[0], ""), text, 1));

    int reader = send_writer(ends[0], "a");
    SHOW(recv(ends[1], text, 9, MSG_PEEK));
    SHOW(read(reader, text, 1));
    SHOW(read(ends[1], text, 9));
    SHOW(read(reader, text, 1));

    reader = send_writer(ends[0], "b");
    receive(ends[1], 9, 0, 0);
    SHOW(read(reader, text, 1));
    SHOW(send_fds(ends[0], "c", 3, (int[]){reader, reader, reader}));
    receive(ends[1], 9, 1, 0);

    reader = send_writer(ends[0], "d");
    close(ends[1]);
    SHOW(read(reader, text, 1));
    SHOW(read(send_writer(ends[0], "e"), text, 1));
}

static void passed_slowly(char **) {
    int ends[2];
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    int reader = send_writer(ends[0], "a");
    sleep(2);
    receive(ends[1], 9, 1, 0);
    SHOW(write(received[0], "x", 1) + read(reader, text, 9));
    SHOW(close(received[0]) + read(reader, text, 9));
}

static void passed_file(char **args) {
    int ends[2];
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    send_fds(ends[0], "a", 1, (int[]){open(args[0], O_RDONLY)});
}

int main(int, char **argv) {
    RUN_CASE(passed_to_a_process);
    RUN_CASE(passed_with_bytes);
    RUN_CASE(passed_with_messages);
    RUN_CASE(passed_and_dropped);
    RUN_CASE(passed_slowly);
    RUN_CASE(passed_file);
    return 2;
}
