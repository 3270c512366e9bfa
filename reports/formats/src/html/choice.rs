//! The page of `choose`: the recommended locks and the evidence for them.

use super::answers::said;
use super::{command, prose};
use crate::advice::{Advice, Danger, Needs, RankedLock, Tier, caveats, made_with, timeouts_used};
use crate::terminal::many;
use locklab_scenarios::story::span;
use maud::{Markup, html};

/// The page with the advice for these needs; `numbers` are somebody's own, in words, or empty.
pub fn choice(
    ranked: &[RankedLock],
    dangers: &[Danger],
    (needs, seeds): (Needs, u64),
    (numbers, options): (&str, &str),
) -> String {
    let title = "Which lock should I use?";
    let advice = Advice::of(ranked, dangers, needs);
    let harm = match needs.nothing_lost {
        true => "No update may be lost",
        false => "Duplicate work is acceptable",
    };
    let names = || ranked.iter().map(|lock| lock.name.as_str());
    let body = html! {
        main id="content" {
            h1 { (title) }
            p {
                (harm) ", and a process may pause for " (span(needs.pause)) "."
                @if !numbers.is_empty() { " With " (numbers) "." }
            }
            @if let Some(none) = &advice.none { p class="banner bad" { (none) } }
            ol class="advised" {
                @for lock in &advice.locks {
                    li {
                        h2 { (lock.name) }
                        p { (lock.about) }
                        p { b { (prose(&lock.reason)) } }
                        (command(&lock.command(needs, options)))
                    }
                }
            }
            @for hint in advice.unfinished.as_deref().into_iter().chain(advice.hint) {
                p class="banner notable" { (prose(hint)) }
            }
            h2 { "Evidence" }
            p { (prose(&made_with(needs, seeds))) }
            p class="small dim" {
                b { "two owners" } ": two clients worked at once. "
                b { "not served" } ": a client was still waiting long after the fault had ended. "
                b { "\u{2013}" } ": the fault does not apply to this lock as configured."
            }
            div class="scroll" tabindex="0" role="region" aria-label="Locks and faults" {
                (table(ranked, dangers, seeds))
            }
            p { (timeouts_used(names(), dangers)) }
            @for caveat in caveats(names()) { p class="small dim" { (prose(&caveat)) } }
        }
    };
    super::page(title, body, "{}", &[super::DOM, "copies();"].concat())
}

fn table(ranked: &[RankedLock], dangers: &[Danger], seeds: u64) -> Markup {
    html! {
        table class="answers" {
            thead { tr {
                td {}
                @for danger in dangers {
                    th scope="col" {
                        (danger.name)
                        @if danger.tier == Tier::Rare { " (rare)" }
                    }
                }
                th scope="col" { "wait" }
                th scope="col" { "messages" }
            } }
            tbody { @for lock in ranked { tr {
                th scope="row" { (lock.name) }
                @for (danger, outcome) in dangers.iter().zip(&lock.outcomes) {
                    @let (class, words, runs) = said(*outcome);
                    @let title = match runs {
                        0 => format!("{}: {words}, {}", danger.name, many(seeds, "run")),
                        runs => format!("{}: {words} in {runs} of {}", danger.name, many(seeds, "run")),
                    };
                    td { span class={ "word " (class) } title=(title) {
                        (words)
                        @if (1..seeds).contains(&runs) { " " (runs) "/" (seeds) }
                    } }
                }
                td class="num cost" { (lock.wait.map_or_else(|| "\u{2013}".to_owned(), span)) }
                td class="num cost" {
                    @match lock.messages_milli {
                        Some(milli) => (format!("{}.{}", (milli + 50) / 1000, (milli + 50) / 100 % 10)),
                        None => "\u{2013}",
                    }
                }
            } } }
        }
    }
}
