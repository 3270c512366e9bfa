//! A user's program with its own global allocator.

#[cfg(jemalloc)]
#[global_allocator]
static ALLOCATOR: allocators::Jemalloc = allocators::Jemalloc;

#[cfg(mimalloc)]
#[global_allocator]
static ALLOCATOR: allocators::MiMalloc = allocators::MiMalloc;

fn main() -> std::process::ExitCode {
    locklab::main_with(locklab::locks![shelf])
}
