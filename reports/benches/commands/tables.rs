//! Measures the selected cases, and prints their tables.

use crate::Result;
use crate::cases::{GROWTH, RATIOS};
use crate::measure::{cost, locklab};
use std::hash::{BuildHasher, RandomState};
use std::process::ExitCode;

/// The factor between the two inputs of a case.
const SCALE: u64 = 10;

/// Growth above this is marked. The margin allows for noise and for caches.
const STEEP: f64 = 15.0;

/// The commands of a ratio alternate this often. The fastest run counts, because noise only adds.
const ROUNDS: usize = 3;

pub(crate) fn print() -> Result<ExitCode> {
    // Cargo adds `--bench`.
    let mut texts = Vec::from_iter(std::env::args().skip(1).filter(|it| it != "--bench"));
    let mut seed = 1 + RandomState::new().hash_one(()) % 1_000_000;
    if let [option, number, ..] = &texts[..]
        && option == "--seed"
    {
        seed = number.parse()?;
        texts.drain(..2);
    }
    check_coverage()?;
    let is_selected = |case: &str| texts.is_empty() || texts.iter().any(|it| case.contains(it));
    let mut failures = 0;
    let mut print = |case: &str, row: Result<String>| {
        failures += usize::from(row.is_err());
        println!("{}  {case}", row.unwrap_or_else(|error| format!("not measured: {error}\n")));
    };
    println!("seed {seed}\n\n      CPU seconds               peak MiB");
    println!("  usual   large  growth   usual  large  growth");
    for case in GROWTH.iter().filter(|case| is_selected(case)) {
        print(case, growth(case, seed));
    }
    println!("\n  CPU s  of CPU s  ratio  target");
    for (work, target, reference) in RATIOS {
        let case = format!("{work} / {reference}");
        if is_selected(&case) {
            print(&case, ratio([work, reference], *target, seed));
        }
    }
    if failures > 0 {
        return Err(format!("{failures} of the cases could not be measured").into());
    }
    Ok(ExitCode::SUCCESS)
}

/// Fails if `--help` lists a command that no case measures.
fn check_coverage() -> Result<()> {
    let help = String::from_utf8(locklab().arg("--help").output()?.stdout)?;
    let listed = help.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let measured = |case: &'static str| case.rsplit(';').next()?.split_whitespace().next();
    listed
        .filter(|name| name.starts_with(char::is_lowercase))
        .find(|name| GROWTH.iter().all(|case| measured(case) != Some(name)))
        .map_or(Ok(()), |name| Err(format!("`{name}` has no case").into()))
}

fn growth(case: &str, seed: u64) -> Result<String> {
    let usual = cost(case, 1, seed)?;
    if !case.contains('{') {
        return Ok(format!("{:7.2} {:23.0} {:20}", usual.seconds, usual.mebibytes, ""));
    }
    let large = cost(case, SCALE, seed)?;
    let (time, memory) = (large.seconds / usual.seconds, large.mebibytes / usual.mebibytes);
    let mark = if time.max(memory) > STEEP { "steep" } else { "" };
    Ok(format!(
        "{:7.2} {:7.2} {time:7.1} {:7.0} {:6.0} {memory:7.1} {mark:5}",
        usual.seconds, large.seconds, usual.mebibytes, large.mebibytes
    ))
}

fn ratio(cases: [&str; 2], target: f64, seed: u64) -> Result<String> {
    let mut fastest = [f64::INFINITY; 2];
    for _ in 0..ROUNDS {
        for (case, fastest) in cases.iter().zip(&mut fastest) {
            *fastest = fastest.min(cost(case, 1, seed)?.seconds);
        }
    }
    let [work, reference] = fastest;
    let ratio = work / reference;
    let mark = if ratio > target { "missed" } else { "" };
    Ok(format!("{work:7.2} {reference:9.2} {ratio:6.2} {target:7.1} {mark:6}"))
}
