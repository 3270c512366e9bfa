//! The lease trade-off page, with two bars per lease duration.

use super::bar::bar;
use crate::advice::wording::DELAYED_WRITES;
use crate::leases::LeaseReport;
use locklab_limits::advice::{LeaseRow, LeaseTime};
use locklab_limits::wording::exact_duration;
use locklab_text::visible::visible_record;
use maud::{Markup, html};

/// Renders the benefit and the cost of each lease.
pub fn leases(report: &LeaseReport) -> String {
    let report = &*visible_record(report);
    let title = "Locklab: lease duration trade-offs";
    let body = html! {
        main id="content" {
            h1 { (title) }
            (crate::gaps::html(&report.gaps))
            p {
                "A longer lease lets the holder pause for longer before a second client is \
                 granted the lock, but it also makes other clients "
                "wait longer after the holder crashes. Pauses are tested at the worst timing."
                @if !report.numbers.is_empty() { " Options:" code { (report.numbers) } "." }
            }
            @for rows in report.locks() { (lock(report, rows)) }
        }
    };
    super::page(title, body, "{}", &[super::DOM, "copies();"].concat())
}

fn lock(report: &LeaseReport, rows: &[LeaseRow]) -> Markup {
    let drawn = |label: &str, time: LeaseTime| {
        let words = time.words();
        let share = time.millis().map(|time| super::bar::share(time, report.longest()));
        html! { td { (bar(share, None, &format!("{label}: {words}"))) p { (words) } } }
    };
    html! {
        h2 { (LeaseReport::heading(rows)) }
        @if let Some(answer) = report.answer(rows) { p class="banner notable" { (answer) } }
        p class="small dim" { (DELAYED_WRITES) }
        div class="scroll" tabindex="0" role="region" aria-label=(format!("Leases of {}", rows[0].protocol)) {
            table class="bars" {
                thead { tr {
                    th scope="col" { "Lease" }
                    th scope="col" { "Tolerated pause" }
                    th scope="col" { "Wait after a holder crashes" }
                } }
                tbody { @for row in rows { tr {
                    th scope="row" { (exact_duration(row.lease)) }
                    (drawn("tolerated pause", row.tolerates))
                    (drawn("wait after a crash", row.wait))
                } } }
            }
        }
        @if let Some((caption, replay)) = report.replay(rows) { p { (caption) } (super::command(replay)) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_page_shows_every_value_as_text() {
        let row = LeaseRow {
            protocol: "<ttl>".to_owned(),
            lease: 10_000,
            tolerates: LeaseTime::Millis(9_000),
            breaks_at: Some(9_050),
            wait: LeaseTime::ForEver,
            ..LeaseRow::default()
        };
        let pause = Some(std::time::Duration::from_secs(4));
        let report =
            LeaseReport { rows: vec![row], ..LeaseReport::new(20, " --hold 1s".to_owned(), pause) };
        let page = leases(&report);
        for text in ["&lt;ttl&gt;", "9 s", "forever", "--hold 1s", "a lease of 10 s is enough"] {
            assert!(page.contains(text), "`{text}` is not in\n{page}");
        }
        assert!(!page.contains("<ttl>"));
    }
}
