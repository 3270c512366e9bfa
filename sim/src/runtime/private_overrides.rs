//! Keeps shared libraries, and so a preloaded allocator, from calling madsim's overrides of libc.
//!
//! madsim defines functions such as `clock_gettime` in the program, and the dynamic linker binds
//! every shared library to them. Their first call on a thread registers the destructor of a
//! thread-local, for which libc calls `calloc`. An allocator that reads the clock or counts the
//! CPUs is therefore re-entered: jemalloc overflows the stack, and mimalloc can crash or hang.
//!
//! An ELF symbol gets the most restrictive visibility that any object file gives it. These
//! directives thus stop the program from exporting the overrides, while its own code still calls
//! them. Unlike a linker argument or a patch of madsim, they also apply to the programs of users.
//!
//! `getrandom` stays exported, because the crate of that name finds it with `dlsym`.

/// The linker omits an object file to which nothing refers.
#[used]
static LINKED: fn() = hide;

#[expect(unsafe_code, reason = "Rust has no stable attribute for the visibility of a symbol")]
fn hide() {
    // SAFETY: These are directives for the assembler, and emit no instruction.
    unsafe {
        std::arch::asm!(
            ".hidden clock_gettime",
            ".hidden gettimeofday",
            ".hidden sched_getaffinity",
            ".hidden sysconf",
        );
    }
}
