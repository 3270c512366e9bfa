//! The first section of a report: three questions about which lock to use, answered from the
//! report's runs, and the supporting table.

use super::{address, pair_link, prose};
use crate::advice::{
    AnsweredLock, AnsweredQuestion, Answers, Danger, DangerOutcome, MetDanger, Tier, timeouts_used,
};
use crate::report::Report;
use crate::terminal::many;
use locklab_scenarios::story::span;
use maud::{Markup, html};

/// The section; none if the report has no runs of the dangers.
pub(super) fn section(report: &Report) -> Option<Markup> {
    let answers = Answers::of(report)?;
    // People who choose a lock look for what they can run, and all of that is on the first screen.
    let (products, algorithms): (Vec<&AnsweredLock>, Vec<&AnsweredLock>) =
        answers.locks.iter().partition(|lock| !lock.runs_on.is_empty());
    let (shown, more) = match products.is_empty() {
        true => (algorithms, Vec::new()),
        false => (products, algorithms),
    };
    Some(html! {
        section id="answers" {
            h1 { "Which lock should I use?" }
            div class="questions" {
                @for AnsweredQuestion { question, answer, is_yes, reasons } in answers.questions() {
                    article class=(if is_yes { "yes" } else { "no" }) {
                        h2 { (question) }
                        p { b { (answer) } " " (prose(&reasons)) }
                    }
                }
            }
            p class="small dim" {
                "Select a cell to see the runs behind it. "
                b { "two owners" } ": two clients worked at once, but no update was lost. "
                b { "not served" } ": a client was still waiting 90 s after the fault ended. "
                b { "\u{2013}" } ": the fault does not apply to this lock as configured. "
            }
            div class="scroll" tabindex="0" role="region" aria-label="Locks and faults" {
                (table(&answers.dangers, &shown))
            }
            p class="small dim" {
                (timeouts_used(shown.iter().map(|lock| &*lock.name), &answers.dangers))
                (prose(" For products with their own defaults, run `choose`. "))
                b { "wait" } ": acquire latency with three clients that each hold the lock for 1 to 2 s."
            }
            @if !more.is_empty() {
                details {
                    summary { "Results for " (many(more.len(), "algorithm")) " with no matching product" }
                    div class="scroll" tabindex="0" role="region" aria-label="Algorithms and faults" {
                        (table(&answers.dangers, &more))
                    }
                }
            }
        }
    })
}

fn table(dangers: &[Danger], locks: &[&AnsweredLock]) -> Markup {
    let shown: Vec<usize> =
        (0..dangers.len()).filter(|at| dangers[*at].tier != Tier::Calm).collect();
    let of_tier = |tier: Tier| shown.iter().filter(|at| dangers[**at].tier == tier).count();
    html! {
        table class="answers" {
            thead {
                tr {
                    td rowspan="3" class="product" {}
                    td rowspan="3" {}
                    th scope="colgroup" colspan=(shown.len()) class="half" {
                        "Without fencing"
                    }
                    th scope="colgroup" colspan=(shown.len()) class="half" {
                        "With fencing: the storage rejects stale tokens"
                    }
                    th scope="colgroup" colspan="3" rowspan="2" class="half" { "Cost per grant" }
                }
                tr {
                    @for _ in 0..2 {
                        th scope="colgroup" colspan=(of_tier(Tier::Everyday)) class="half tier" { "common" }
                        th scope="colgroup" colspan=(of_tier(Tier::Rare)) class="tier" { "rare" }
                    }
                }
                tr {
                    @for _ in 0..2 {
                        @for at in &shown { (head(&dangers[*at], *at == shown[0])) }
                    }
                    th scope="col" class="half" { "wait (p99)" }
                    th scope="col" { "mes\u{ad}sages" }
                    th scope="col" { "disk syncs" }
                }
            }
            tbody {
                @for (at, lock) in locks.iter().enumerate() {
                    tr data-on=(lock.runs_on.join(" ")) {
                        (product(locks, at))
                        th scope="row" title=(lock.about) { (lock.name) }
                        (half(lock, &lock.unfenced, &shown, dangers))
                        @if lock.has_tokens {
                            (half(lock, &lock.fenced, &shown, dangers))
                        } @else {
                            td colspan=(shown.len()) class="half none" { "no monotonic fencing tokens" }
                        }
                        (costs(lock))
                    }
                }
            }
        }
    }
}

fn head(danger: &Danger, is_first: bool) -> Markup {
    html! {
        th scope="col" class=[is_first.then_some("half")] { (danger.name) }
    }
}

/// The field that names the product of a lock and of those that follow; none if one before it has said so.
fn product(locks: &[&AnsweredLock], at: usize) -> Markup {
    let on = |at: usize| locks.get(at).map(|lock| lock.runs_on.first());
    if at > 0 && on(at - 1) == on(at) {
        return html! {};
    }
    let same = locks[at..].iter().take_while(|lock| Some(lock.runs_on.first()) == on(at));
    let name = locks[at].runs_on.first().map_or("", String::as_str);
    html! { th scope="rowgroup" class="product" rowspan=(same.count()) { (name) } }
}

fn half(lock: &AnsweredLock, met: &[MetDanger], shown: &[usize], dangers: &[Danger]) -> Markup {
    html! {
        @for at in shown {
            @let MetDanger { scenario, outcome, runs, seed } = &met[*at];
            @let (class, words, count) = said(*outcome);
            @let title = match count {
                0 => format!("{}: {words}, {}", dangers[*at].name, many(*runs, "run")),
                count => format!("{}: {words} in {count} of {}", dangers[*at].name, many(*runs, "run")),
            };
            @let link = match seed {
                Some(seed) => address(&["run", &lock.name, scenario, &seed.to_string()]),
                None => pair_link(&lock.name, scenario),
            };
            td class=[(*at == shown[0]).then_some("half")] {
                a class={ "word " (class) } href=(link) title=(title) { (words) }
            }
        }
    }
}

/// Returns the outcome of a danger in words, with its class, and in how many runs.
pub(super) fn said(outcome: DangerOutcome) -> (&'static str, &'static str, u64) {
    match outcome {
        DangerOutcome::Fine => ("good", "ok", 0),
        DangerOutcome::NotMet => ("dim", "\u{2013}", 0),
        DangerOutcome::TwoAtOnce(runs) | DangerOutcome::DoneTwice(runs) => {
            ("notable", "two owners", runs)
        }
        DangerOutcome::NotServed(runs) => ("waits", "not served", runs),
        DangerOutcome::UpdateLost(runs) => ("bad", "update lost", runs),
        DangerOutcome::Aborted(runs) => ("notable", "aborted", runs),
    }
}

fn costs(lock: &AnsweredLock) -> Markup {
    let tenths = |milli: Option<u64>| {
        let tenths = milli.map(|milli| (milli + 50) / 100);
        tenths.map_or_else(|| "\u{2013}".to_owned(), |one| format!("{}.{}", one / 10, one % 10))
    };
    html! {
        td class="num half cost" { (lock.wait.map_or_else(|| "\u{2013}".to_owned(), span)) }
        td class="num cost" { (tenths(lock.messages_milli)) }
        td class="num cost" { (tenths(lock.syncs_milli)) }
    }
}
