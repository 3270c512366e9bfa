//! Compiles the shim, a static executable without libc, for embedding in the crate.

use std::env;
use std::error::Error;
use std::path::PathBuf;
use std::process::Command;

#[allow(dead_code, reason = "only the list of all constants is needed here")]
mod abi {
    include!("src/linux/abi.rs");
}

const SOURCES: [&str; 8] =
    ["gate", "channel", "native", "shortcut", "clock", "threads", "trap", "loader"];

/// `-g1` lets a debugger unwind from the shim into the program, and changes nothing that is loaded.
const FLAGS: &str = "-std=gnu23 -O2 -g1 -Wall -Wextra -Werror -static-pie -fPIE -nostdlib \
    -ffreestanding -fno-stack-protector -fcf-protection=none -fno-strict-aliasing \
    -fno-asynchronous-unwind-tables -U_FORTIFY_SOURCE -Wl,-z,noexecstack -Wl,--build-id=none";

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rustc-check-cfg=cfg(supported)");
    println!("cargo::rerun-if-changed=shim");
    println!("cargo::rerun-if-changed=src/linux/abi.rs");
    println!("cargo::rerun-if-env-changed=CC");
    if !env::var("TARGET")?.starts_with("x86_64-unknown-linux-") {
        return Ok(());
    }
    let compiler = env::var("CC").ok();
    if compiler.is_none() && !env::var("HOST")?.starts_with("x86_64-unknown-linux-") {
        println!("cargo::warning=building without virtual time: set CC to a cross compiler");
        return Ok(());
    }

    let out = PathBuf::from(env::var("OUT_DIR")?);
    let defines = abi::ALL.iter().map(|(name, value)| format!("#define {name} {value}L\n"));
    std::fs::write(out.join("abi.h"), defines.collect::<String>())?;

    let compiler = compiler.unwrap_or_else(|| "cc".to_owned());
    let mut words = compiler.split_whitespace();
    let status = Command::new(words.next().unwrap_or("cc"))
        .args(words)
        .args(FLAGS.split_whitespace())
        .arg("-I")
        .arg(&out)
        .args(SOURCES.map(|name| format!("shim/{name}.c")))
        .arg("-o")
        .arg(out.join("shim"))
        .status()
        .map_err(|error| format!("cannot run `{compiler}`: {error}; install gcc or set CC"))?;
    if !status.success() {
        return Err(format!("`{compiler}` failed to compile the shim: {status}").into());
    }
    println!("cargo::rustc-cfg=supported");
    Ok(())
}
