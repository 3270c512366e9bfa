//! Fuzz targets for everything that Locklab reads from others, and for running what it read.
//!
//! ```sh
//! cargo install cargo-fuzz
//! cd reports/fuzz
//! export RUSTC_BOOTSTRAP=1 RUSTFLAGS="--cfg madsim"
//! mkdir -p corpus/run
//! cargo fuzz run --sanitizer none run corpus/run seeds/run -- -rss_limit_mb=1024 -timeout=5
//! ```
//!
//! Locklab has no unsafe code, so a sanitizer would find nothing and take time.
//!
//! There is a target for each reader of the [tests](../../tests/thorough/fuzz.rs), which try changed inputs
//! with the same functions, and play the seeds. An input that crashes a target goes into its folder
//! below `seeds`.

#[path = "../../tests/thorough/fuzz/readers.rs"]
mod readers;

pub use libfuzzer_sys::fuzz_target;

/// The repository.
const TREE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// Reads an input of a kind. Whether it is a good one is the same to a fuzzer.
///
/// # Panics
///
/// If nobody reads such a kind, and where Locklab is wrong.
pub fn read(kind: &str, input: &[u8]) {
    let reader = readers::READERS.iter().find(|(name, _)| *name == kind);
    let (_, read) = reader.unwrap_or_else(|| panic!("nobody reads a {kind}"));
    let _is_good = read(input).is_ok();
}

/// The fuzz target of a kind of inputs.
#[macro_export]
macro_rules! fuzz {
    ($kind:ident) => {
        $crate::fuzz_target!(|input: &[u8]| $crate::read(stringify!($kind), input));
    };
}
