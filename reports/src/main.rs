//! The `locklab` command.

fn main() -> std::process::ExitCode {
    locklab::main_with(locklab::locks![shelf])
}
