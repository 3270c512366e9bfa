//! The answer as text: the advice, then what it rests on.

use super::advised::{Advice, AdvisedLock, made_with};
use super::dangers::{Danger, Needs};
use super::products::{caveats, timeouts_used};
use super::ranking::{DangerOutcome, RankedLock};
use crate::sheet::{cell, sheet, text};
use crate::terminal::{Terminal, TextStyle};
use locklab_scenarios::sim::fault::Tier;
use std::fmt::Write;
use std::time::Duration;

/// The answer for a terminal.
pub fn page(
    ranked: &[RankedLock],
    dangers: &[Danger],
    (needs, seeds): (Needs, u64),
    options: &str,
    terminal: &Terminal,
) -> String {
    let mut page = advice(ranked, dangers, (needs, options), terminal);
    let _ = writeln!(page, "\n{}\n", terminal.paint(TextStyle::Bold, "What it rests on"));
    page += &legend(dangers, needs, seeds, terminal);
    page.push('\n');
    page += &table(ranked, dangers, seeds, terminal);
    let names = || ranked.iter().map(|lock| lock.name.as_str());
    let _ = writeln!(page, "\n{}", terminal.wrap(&timeouts_used(names(), dangers), 0).trim_end());
    for caveat in caveats(names()) {
        let _ = writeln!(page, "{}", terminal.wrap(&format!("- {caveat}"), 2).trim_end());
    }
    page
}

fn advice(
    ranked: &[RankedLock],
    dangers: &[Danger],
    (needs, options): (Needs, &str),
    terminal: &Terminal,
) -> String {
    let advice = Advice::of(ranked, dangers, needs);
    let mut said = String::new();
    if let Some(none) = &advice.none {
        let _ = writeln!(said, "{}", terminal.paint(TextStyle::Bold, &terminal.wrap(none, 0)));
    }
    for (place, lock @ AdvisedLock { name, about, reason }) in advice.locks.iter().enumerate() {
        let bold = terminal.paint(TextStyle::Bold, name);
        let about = terminal.wrap(&format!("{}. {bold}: {about}", place + 1), 3);
        let reason = terminal.wrap(&format!("   {reason}"), 3);
        let _ = writeln!(said, "{}\n{}", about.trim_end(), reason.trim_end());
        let _ = writeln!(said, "   {}", lock.command(needs, options));
    }
    for hint in advice.unfinished.as_deref().into_iter().chain(advice.hint) {
        let _ = writeln!(said, "\n{}", terminal.wrap(hint, 0).trim_end());
    }
    said
}

fn legend(dangers: &[Danger], needs: Needs, seeds: u64, terminal: &Terminal) -> String {
    let intro = format!(
        "{} `twice`: two clients worked at once. `lost`: an update was lost. `waits`: a client was not served. \
         `aborts`: a job was aborted. `-`: not tested with this lock. `wait`: the 99th percentile of the time to acquire, \
         in seconds, without faults. `msgs`: messages per grant, without heartbeats between servers. Each product that \
         can have a replica has one in the failure that needs it.",
        made_with(needs, seeds)
    );
    let mut text = terminal.wrap(&intro, 0).trim_end().to_owned() + "\n\n";
    for (letter, danger) in letters(dangers) {
        let tier = match danger.tier {
            Tier::Calm => "",
            Tier::Everyday => " (every day)",
            Tier::Rare => " (rare)",
            Tier::Disaster => " (a disaster)",
        };
        let _ = writeln!(text, "  {letter}  {}{tier}", danger.name);
    }
    text
}

/// A time in seconds, to the hundredth if it is short.
fn seconds(time: Duration) -> String {
    match (time.as_millis() + 5) / 10 {
        hundredths @ 0..100 => format!("0.{hundredths:02}"),
        _ => {
            let tenths = (time.as_millis() + 50) / 100;
            format!("{}.{}", tenths / 10, tenths % 10)
        }
    }
}

fn letters(dangers: &[Danger]) -> impl Iterator<Item = (char, &Danger)> {
    ('A'..='Z').zip(dangers)
}

fn table(ranked: &[RankedLock], dangers: &[Danger], seeds: u64, terminal: &Terminal) -> String {
    let heads = letters(dangers).map(|(letter, _)| letter.to_string());
    let heads = std::iter::once(String::new()).chain(heads);
    let mut table = sheet(terminal, heads.chain(["wait".to_owned(), "msgs".to_owned()]));
    for lock in ranked {
        let outcomes = lock.outcomes.iter().map(|outcome| {
            let share = |runs: &u64, what: &str| match *runs == seeds {
                true => what.to_owned(),
                false => format!("{what} {runs}/{seeds}"),
            };
            let (style, text) = match outcome {
                DangerOutcome::Fine => (TextStyle::Good, "ok".to_owned()),
                DangerOutcome::NotMet => (TextStyle::Dim, "-".to_owned()),
                DangerOutcome::TwoAtOnce(runs) => (TextStyle::Notable, share(runs, "twice")),
                DangerOutcome::NotServed(runs) => (TextStyle::Notable, share(runs, "waits")),
                DangerOutcome::DoneTwice(runs) => (TextStyle::Notable, share(runs, "twice")),
                DangerOutcome::UpdateLost(runs) => (TextStyle::Bad, share(runs, "lost")),
                DangerOutcome::Aborted(runs) => (TextStyle::Notable, share(runs, "aborts")),
            };
            cell(style, text)
        });
        let wait = lock.wait.map_or_else(|| "-".to_owned(), seconds);
        let tenths = lock.messages_milli.map(|milli| (milli + 50) / 100);
        let messages = tenths
            .map_or_else(|| "-".to_owned(), |tenths| format!("{}.{}", tenths / 10, tenths % 10));
        let first = std::iter::once(cell(TextStyle::Bold, &lock.name));
        let costs = [wait, messages].map(|cost| cell(TextStyle::Plain, cost));
        table.add_row(first.chain(outcomes).chain(costs));
    }
    text(table, u16::from(terminal.width >= 100))
}
