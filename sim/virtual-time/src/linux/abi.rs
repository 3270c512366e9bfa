// The interface between the host and the shim. `build.rs` includes this file and writes the same
// constants to `abi.h`, so the two sides cannot disagree.

macro_rules! abi {
    ($($(#[$doc:meta])* $name:ident = $value:expr;)*) => {
        $($(#[$doc])* pub(crate) const $name: u64 = $value;)*

        /// Every constant with its name, for the C header.
        #[allow(dead_code, reason = "used by the build script")]
        pub(crate) const ALL: &[(&str, u64)] = &[$((stringify!($name), $name)),*];
    };
}

abi! {
    /// Where every guest maps the shared memory.
    SHARED_ADDRESS = 0x2000_0000_0000;
    /// The descriptor of the shared memory in every guest.
    SHARED_FD = 1021;
    /// The descriptor of the shim's executable.
    SHIM_FD = 1022;
    /// `/dev/null`. A duplicate of it reserves the number of each emulated descriptor.
    NULL_FD = 1023;
    /// The hard limit on descriptors.
    MAX_FDS = 4096;
    /// The limit on threads in a world.
    MAX_THREADS = 1024;
    /// How many native calls and clock reads a thread may make before it must yield.
    BUDGET = 256;
    /// The most bytes that one read or write transfers.
    MAX_TRANSFER = 256 * 1024;
    /// The size of each buffer of a lent socket.
    LENT_CAPACITY = 4096;
    /// The wall clock at the start of a world, in seconds: 15 January 2027.
    EPOCH_SECONDS = 1_800_000_000;
    /// A virtual modification time is stored so many seconds earlier, before 1970, unlike any real one.
    STAMP_SHIFT = EPOCH_SECONDS + 2_000_000_000;
    /// `O_ASYNC`, which has no effect on a regular file, stands in for `O_SYNC` and `O_DSYNC`.
    SYNC_MARK = 0o20000;
    /// The nanoseconds of CPU time that a process is charged for reading a clock.
    CPU_PER_READ = 1_000;
    /// The size of `SPECIAL_NAMES`, and the multiplier of the hash that indexes it.
    SPECIAL_NAME_BITS = 8192;
    NAME_HASH_FACTOR = 131;

    // The shared memory is an array of 64-bit words. These are indices into it.

    /// A futex: 1 while a guest runs, 0 while the host does.
    TURN = 0;
    /// The system call that a guest requests or the host orders.
    NUMBER = 1;
    /// Its six arguments.
    ARGUMENTS = 2;
    /// The signal mask of the requesting thread.
    SIGNAL_MASK = 8;
    /// One of the `ORDER_` values.
    ORDER = 9;
    /// The result of an order.
    RESULT = 10;
    /// How many words of `DATA` are in use.
    DATA_USED = 11;
    /// How many words of `NATIVE_LOG` are in use.
    NATIVE_CALLS = 12;
    /// Clock reads since the last request.
    CLOCK_READS = 13;
    /// The index of the running thread in `WAKE`.
    SLOT = 14;
    /// The running node's monotonic clock, in nanoseconds.
    MONOTONIC = 15;
    /// Its wall clock.
    WALL = 16;
    /// The virtual id of the running process.
    PID = 17;
    /// The virtual id of the running thread.
    TID = 18;
    /// The signals that are pending for it.
    PENDING_SIGNALS = 19;
    /// The real id of the host process.
    HOST_PID = 20;
    /// Files changed since this real time, in nanoseconds, show a fixed time instead.
    FRESH_SINCE = 21;
    /// The descriptor of the socket that the shim may use on its own, or all ones.
    LENT_FD = 22;
    /// Whether that socket is nonblocking.
    LENT_NONBLOCKING = 23;
    /// How many bytes `LENT_INPUT` holds.
    LENT_AVAILABLE = 24;
    /// How many of them the guest has read.
    LENT_READ = 25;
    /// How many bytes the guest has put in `LENT_OUTPUT`.
    LENT_WRITTEN = 26;
    /// How many words of `AWAITED_FUTEXES` are in use, or all ones if the list is not valid.
    AWAITED_COUNT = 27;
    /// How often the running process has read a clock.
    PROCESS_READS = 28;
    /// Whether the host must be told before a regular file is written.
    WATCHES_WRITES = 29;
    /// Whether guests may write to some real files, whose times must stay real.
    WRITES_REAL_FILES = 30;
    /// The descriptor of an epoll set that has nothing to report, or all ones.
    IDLE_EPOLL = 31;
    /// How many of `CLOCK_READS` were of the wall clock.
    WALL_READS = 32;
    /// The value of `WALL_READS` at which the thread must yield, or 0.
    WALL_READ_LIMIT = 33;
    /// The calls that did not reach the host: the number, and the errno in the upper half.
    NATIVE_LOG = 34;
    /// One futex for each thread, and as many for the threads of a forked world.
    WAKE = NATIVE_LOG + 2 * BUDGET;
    /// The addresses of the futexes that threads of the running node wait on.
    AWAITED_FUTEXES = WAKE + 2 * MAX_THREADS;
    /// The unread bytes of the lent socket.
    LENT_INPUT = AWAITED_FUTEXES + MAX_THREADS;
    /// The bytes written to it.
    LENT_OUTPUT = LENT_INPUT + LENT_CAPACITY / 8;
    /// One route for each system call number.
    ROUTES = LENT_OUTPUT + LENT_CAPACITY / 8;
    /// The number of routes.
    ROUTE_COUNT = 512;
    /// A Bloom filter of file names. Only the host can resolve a path that has one of them.
    SPECIAL_NAMES = ROUTES + ROUTE_COUNT;
    /// Pairs of C strings, a path prefix and its replacement, ended by an empty string. An empty
    /// replacement leaves the path to the host.
    PATH_RULES = SPECIAL_NAMES + SPECIAL_NAME_BITS / 64;
    /// Buffers for the calls that the host orders.
    SCRATCH = PATH_RULES + 4096;
    /// Copies of guest memory, each an address, a length and the bytes, padded to whole words.
    DATA = SCRATCH + 2048;
    /// The capacity of `DATA`.
    DATA_WORDS = 2 * MAX_TRANSFER / 8;
    /// The size of the shared memory.
    SHARED_WORDS = DATA + DATA_WORDS;

    // A route is a set of flags. A call with neither of the first two goes to the host.

    /// The kernel executes the call, unless it has a special path.
    ROUTE_NATIVE = 1;
    /// The kernel executes the call unless its first argument is an emulated descriptor.
    ROUTE_BY_FD = 2;
    /// Shifted left by `n`: argument `n` is a path.
    ROUTE_PATH = 4;
    /// The call changes the content of the file in its first argument.
    ROUTE_WRITE = ROUTE_PATH << 4;

    /// Return argument 0 from the system call.
    ORDER_RETURN = 1;
    /// The same, after running signal handlers under the mask in argument 1.
    ORDER_RETURN_UNMASKED = 2;
    /// Execute the call in `NUMBER` and return its result.
    ORDER_RETURN_NATIVE = 3;
    /// Execute the call in `NUMBER` and report its result.
    ORDER_EXECUTE = 4;
    /// Copy memory to `DATA`: address, length.
    ORDER_READ = 5;
    /// Copy a C string to `DATA`: address.
    ORDER_READ_STRING = 6;
    /// Start a thread: slot, flags, stack, thread pointer.
    ORDER_START_THREAD = 7;
    /// Fork: the child's slot, its stack or 0, and whether it belongs to a forked world.
    ORDER_FORK = 8;
    /// Replace the program: path, arguments, environment.
    ORDER_EXEC = 9;
    /// Save this thread's state for `ORDER_RESTORE_THREAD`.
    ORDER_SAVE_THREAD = 10;
    /// In a forked process, recreate a saved thread: slot.
    ORDER_RESTORE_THREAD = 11;

    // Requests of the shim itself, numbered above all system calls.

    /// A program starts: the address of the descriptor map, and of its 16 random bytes.
    REQUEST_START = 1000;
    /// The program is loaded: its path.
    REQUEST_LOADED = 1001;
    /// The program cannot be loaded: its path, an errno.
    REQUEST_LOAD_FAILED = 1002;
    /// The thread has used its budget.
    REQUEST_YIELD = 1003;
    /// A pending signal is not blocked.
    REQUEST_SIGNAL = 1004;
    /// A regular file is about to change: descriptor, device, inode, offset, length, and whether
    /// the write is synchronous.
    REQUEST_WRITE = 1005;
    /// The host has interrupted a loop that waits for another thread.
    REQUEST_SPIN = 1006;

    /// As an errno: repeat the call after the signal handler has run.
    ERRNO_RESTART = 512;
    /// The shim's exit code when the kernel has no syscall user dispatch.
    EXIT_NO_DISPATCH = 121;
    /// Its exit code when `rdtsc` cannot be trapped.
    EXIT_NO_TSC_TRAP = 122;
    /// Its exit code when the shared memory cannot be mapped.
    EXIT_NO_SHARED_MEMORY = 123;
}
