//! The charts of a sweep: three bars for each value, on scales that all locks share.

use super::bar::{bar, share};
use crate::outcomes::{Answer, OutcomeTable, Safety, Sweep, latency};
use locklab_limits::advice::Column;
use locklab_limits::advice::LeaseTime;
use locklab_scenarios::questions::Question;
use maud::{Markup, html};

/// The values that fill a bar.
struct Scale {
    time_ms: u64,
    latency_us: u64,
}

pub(super) fn charts(table: &OutcomeTable<'_>, sweep: &Sweep) -> Markup {
    let names = table.locks().iter().map(|lock| &lock.name);
    let columns = names.clone().filter_map(|lock| table.column(lock));
    let times = columns
        .flat_map(|it| [it.tolerated_pause.millis(), it.takeover.millis(), Some(it.max_pause_ms)]);
    let scale = Scale {
        time_ms: times.flatten().max().unwrap_or(1),
        latency_us: names.filter_map(|lock| table.latency_us(lock)).max().unwrap_or(1),
    };
    html! {
        p { "The mark shows the pause that you expect (" code { "--pause" } "). A value is shaded if that pause is unsafe without fencing, or if the job does not finish." }
        @for (lock, series) in table.series(sweep) {
            h2 { (lock) }
            div class="scroll" tabindex="0" role="region" aria-label=(format!("{lock} by {}", sweep.key)) {
                (chart(&series, sweep, &scale))
            }
        }
    }
}

fn chart(series: &OutcomeTable<'_>, sweep: &Sweep, scale: &Scale) -> Markup {
    let pauses = series.rows.iter().filter(|row| row.question == Question::HolderPauses);
    let locks = series.locks().iter().zip(pauses.flat_map(|row| &row.answers));
    html! {
        table class="bars sweep" {
            thead { tr {
                @for heading in [&sweep.key, "Tolerated pause", "Takeover after a crash", "Uncontended latency"] {
                    th scope="col" { (heading) }
                }
            } }
            tbody {
                @for (value, (lock, answer)) in sweep.values.iter().zip(locks) {
                    @if let Some(column) = series.column(&lock.name) {
                        (row(value, column, answer, series.latency_us(&lock.name), scale))
                    }
                }
            }
        }
    }
}

fn row(
    value: &str,
    column: &Column,
    pause: &Answer,
    latency_us: Option<u64>,
    scale: &Scale,
) -> Markup {
    let cell = |label: &str, length, mark, text: String| {
        html! { td { (bar(length, mark, &format!("{label}: {text}"))) p { (text) } } }
    };
    let length = |time: LeaseTime| {
        let endless = (time == LeaseTime::ForEver).then_some(scale.time_ms);
        time.millis().or(endless).map(|time| share(time, scale.time_ms))
    };
    let fails = !column.tolerates_pauses() && !matches!(pause.unfenced, Safety::NotTested);
    let is_futile = column.job.as_ref().is_some_and(|job| job.outcome.is_futile());
    let verdict = if is_futile {
        " (no work done)"
    } else if fails {
        " (too short)"
    } else {
        ""
    };
    let mark = Some(share(column.max_pause_ms, scale.time_ms));
    html! {
        tr class=[fails.then_some("shaded")] {
            th scope="row" { (value) }
            (cell("tolerated pause", length(column.tolerated_pause), mark, column.tolerated_pause.words() + verdict))
            (cell("takeover", length(column.takeover), None, column.takeover.words()))
            (cell("latency", latency_us.map(|it| share(it, scale.latency_us)), None, latency_us.map_or("not granted".to_owned(), latency)))
        }
    }
}
