//! Files with anything in them are answered with a message and never a panic, in a bounded amount of
//! memory.
//!
//! Valid inputs of every kind are changed in some places, of their values or of their bytes, and
//! read. What can still be read is then used: written and read again, shown in every format, gated,
//! merged, held against promises, played. Each input has a number. Five hundred of each kind are tried
//! here, and five thousand in `.ci/release`; more with `LOCKLAB_FUZZ=200000 cargo thorough fuzz`, so many of each
//! kind. [Fuzz targets](../../../fuzz) call the same readers.

mod mutate;
mod nodes;
mod program;
mod readers;
mod seeds;
mod valid;

use mutate::{Dice, Samples};
use readers::{READERS, Reader};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::{Command, Stdio};

/// The repository.
const TREE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// Set in a process that tries inputs.
const BOUNDED: &str = "LOCKLAB_FUZZ_BOUNDED";

/// The memory that trying inputs of one kind may take, in KiB.
const MEMORY: u64 = 1 << 20;

/// The number of inputs of each kind.
fn inputs() -> usize {
    let asked = std::env::var("LOCKLAB_FUZZ").ok();
    asked.map_or(500, |asked| asked.parse().expect("LOCKLAB_FUZZ is a number"))
}

/// Reads changed inputs of a kind.
fn fuzz(kind: &str, read: Reader) {
    let (mut good, mut bad) = (0, 0);
    let samples = Samples::new(valid::inputs_of(kind));
    for input in samples.inputs() {
        let text = String::from_utf8_lossy(input);
        assert_eq!(read(input), Ok(()), "a valid {kind} cannot be read: {text}");
    }
    // What takes all memory ends the process, and nobody could say which input it was.
    let last = std::env::temp_dir().join(format!("locklab-{kind}-{}", std::process::id()));
    for number in 0..inputs() {
        let input = samples.changed(&mut Dice(number as u64));
        std::fs::write(&last, &input).expect("written");
        match catch_unwind(AssertUnwindSafe(|| read(&input))) {
            Ok(Ok(())) => good += 1,
            Ok(Err(why)) => {
                assert!(!why.trim().is_empty(), "{kind} {number}: refused no message");
                bad += 1;
            }
            Err(_) => panic!("{kind} {number} panicked; it is in {}", last.display()),
        }
    }
    std::fs::remove_file(&last).expect("it was written");
    println!("{kind}: {good} of {} inputs could be read and were used", good + bad);
    assert!(good > 0 && bad > 0, "{kind}: {good} read, {bad} refused: that looks at one side only");
}

/// The same in a process of its own with bounded memory, where the system has such a bound.
fn fuzz_bounded(kind: &str) {
    let reader = READERS.iter().find(|(name, _)| *name == kind);
    let (_, read) = reader.unwrap_or_else(|| panic!("nobody reads a {kind}"));
    if std::env::var_os(BOUNDED).is_some() || !cfg!(target_os = "linux") {
        return fuzz(kind, *read);
    }
    let bounded = format!("ulimit -v {MEMORY} && exec \"$0\" \"$@\"");
    let tests = std::env::current_exe().expect("this program has a path");
    let mut command = Command::new("sh");
    command.args(["-c", &bounded]).arg(tests).env(BOUNDED, "1");
    command.args([&format!("fuzz::{kind}"), "--exact", "--nocapture"]);
    let child =
        command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("a shell runs");
    let last = std::env::temp_dir().join(format!("locklab-{kind}-{}", child.id()));
    let output = child.wait_with_output().expect("it ends");
    let (said, errors) = (crate::program::stdout(&output), crate::program::stderr(&output));
    print!("{said}");
    let status = output.status;
    assert!(status.success(), "{status}; the input is in {}: {said}{errors}", last.display());
    assert!(said.contains("could be read"), "no input was tried: {said}{errors}");
}

macro_rules! tests {
    ($($kind:ident),* $(,)?) => {
        $(#[test]
        fn $kind() {
            fuzz_bounded(stringify!($kind));
        })*

        #[test]
        fn every_kind_is_tried() {
            let tried = [$(stringify!($kind)),*];
            assert!(READERS.iter().map(|(kind, _)| *kind).eq(tried));
        }
    };
}

tests! {
    scenario, run, report, model_report, baseline, summary, mutant, mutation_score, finding,
    schedule, history, edn, frame, disk,
}
