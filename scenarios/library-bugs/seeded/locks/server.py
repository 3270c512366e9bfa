"""A Redis client for scripts that return an integer. It has one timeout, and never retries."""

import socket


class Server:
    def __init__(self, address: tuple[str, int], timeout: float) -> None:
        self.address, self.timeout = address, timeout
        self.pool: list[socket.socket] = []

    def connect(self) -> socket.socket:
        connection = socket.socket()
        connection.settimeout(self.timeout)
        connection.connect(self.address)
        return connection

    def run(self, script: str, keys: list[str], *arguments: object) -> int:
        """Raises OSError if the outcome is unknown."""
        try:
            connection = self.pool.pop()
        except IndexError:
            connection = self.connect()
        reply = exchange(connection, "EVAL", script, len(keys), *keys, *arguments)
        self.pool.append(connection)
        return int(reply[1:])


def exchange(connection: socket.socket, *command: object) -> bytes:
    """Sends a command whose reply fits one packet. A failure closes the connection."""
    words = "".join(f"${len(str(word))}\r\n{word}\r\n" for word in command)
    try:
        connection.sendall(f"*{len(command)}\r\n{words}".encode())
        reply = connection.recv(1024)
        if reply[:1] not in (b":", b"*"):
            raise ConnectionError(reply.decode() or "the server closed the connection")
    except OSError:
        connection.close()
        raise
    return reply
