//! Exports this directory to the build script of `locklab-protocols`, which embeds its text files.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::metadata=directory={}", env!("CARGO_MANIFEST_DIR"));
}
