//! The envelope on a terminal: a bar for each lock.

use super::{EnvelopeReport, EnvelopeRow};
use locklab_text::terminal::{Terminal, TextStyle};
use std::fmt::Write as _;

/// The bars of an envelope: one chart for each kind of fault and measure, a line for each lock.
pub fn chart(envelope: &EnvelopeReport, terminal: &Terminal) -> String {
    let mut page = String::new();
    if let Some(progress) = envelope.progress() {
        let _ = writeln!(page, "{}\n", terminal.paint(TextStyle::Bad, &progress));
    }
    if !envelope.numbers.is_empty() {
        let _ = writeln!(page, "{}\n", terminal.wrap(&format!("With{}", envelope.numbers), 0));
    }
    for rows in envelope.charts() {
        let Some(over) = rows[0].fault() else { continue };
        let title = format!("{}: {}", over.name(), rows[0].measure);
        let _ = writeln!(page, "{}", terminal.paint(TextStyle::Bold, &title));
        if let Some(conditions) = envelope.conditions(&rows[0]) {
            let _ = writeln!(page, "{}", terminal.wrap(&conditions, 0));
        }
        let _ = writeln!(page, "{}\n", terminal.wrap(&format!("{} ...", over.about()), 0));
        let names = rows.iter().map(|row| row.protocol.chars().count()).max().unwrap_or(0);
        for row in rows {
            page += &line(row, names, envelope.seeds, terminal);
        }
        page.push('\n');
    }
    page += "█ held   · violated or not exercised   | promised limit\n";
    let promises = envelope.rows.iter().filter(|row| row.breaks_its_promise());
    for row in promises {
        let EnvelopeRow { protocol, measure, over, .. } = row;
        let text = format!("{protocol} VIOLATES ITS PROMISE of {measure} under {over}");
        let _ = writeln!(page, "\n{}", terminal.paint(TextStyle::Bad, &text));
        if let Some(replay) = &row.replay {
            let _ = writeln!(page, "  {replay}");
        }
    }
    if let Some(replay) = envelope.rows.iter().find_map(|row| row.replay.as_ref()) {
        let _ = writeln!(page, "\nTo see one of these violations:\n  {replay}");
    }
    page
}

fn line(row: &EnvelopeRow, names: usize, seeds: u64, to: &Terminal) -> String {
    let width = to.width.saturating_sub(names + 58).clamp(8, 40);
    let paint = if row.breaks_its_promise() { TextStyle::Bad } else { TextStyle::Plain };
    let bar = to.paint(paint, &bar(row, width));
    // Wrap the text separately, so that the bar's colour codes do not count as width.
    let indent = names + width + 5;
    let told = to.wrap(&format!("{:indent$}{}", "", row.told(seeds)), indent);
    let text = format!("{:names$}  {bar}  {}", row.protocol, told.trim_start());
    format!("{}\n", text.trim_end())
}

/// Draws a bar in which the largest magnitude fills `width`, with a mark at the promised limit.
fn bar(row: &EnvelopeRow, width: usize) -> String {
    let column = |amount: u64| {
        let columns = u128::from(amount) * width as u128 / u128::from(row.most.max(1));
        usize::try_from(columns).unwrap_or(width).min(width)
    };
    let held = row.tolerates.map_or(0, column);
    let promised = row.promise_in_sight().map(column);
    let mut bar = String::new();
    for position in 0..=width {
        bar.push(match promised {
            Some(at) if at == position => '|',
            _ if position < held => '█',
            _ => '·',
        });
    }
    bar
}

#[cfg(test)]
mod tests {
    use super::super::OverrideAmount;
    use super::*;

    fn row(protocol: &str, tolerates: Option<u64>, breaks_at: Option<u64>) -> EnvelopeRow {
        EnvelopeRow {
            over: "pause".to_owned(),
            measure: "mutual-exclusion".to_owned(),
            protocol: protocol.to_owned(),
            unit: "ms".to_owned(),
            most: 40_000,
            tolerates,
            breaks_at,
            broken_runs: u64::from(breaks_at.is_some()) * 3,
            holds_again: Vec::new(),
            stuck: false,
            promised: None,
            yours: None,
            replay: breaks_at.map(|amount| format!("run envelope-pause-{amount}")),
        }
    }

    #[test]
    fn every_outcome_has_a_line_of_its_own() {
        let promised = |promised, row: EnvelopeRow| EnvelopeRow { promised: Some(promised), ..row };
        let own = |amount, held| Some(OverrideAmount { amount, held: Some(held) });
        let again =
            EnvelopeRow { holds_again: vec![20_000], ..row("strange", Some(9_000), Some(9_050)) };
        let envelope = EnvelopeReport {
            schema: super::super::SCHEMA.to_owned(),
            version: "0.1.0".to_owned(),
            first_seed: 1,
            seeds: 20,
            numbers: " --lease 20s".to_owned(),
            missing: Some(3),
            rows: vec![
                promised(1_998, row("ttl", Some(9_000), Some(9_050))),
                promised(40_000, row("fenced", Some(40_000), None)),
                promised(9_500, row("liar", Some(9_000), Some(9_050))),
                row("deaf", Some(0), None),
                row("broken", None, Some(0)),
                row("idle", None, None),
                EnvelopeRow { yours: own(4_000, true), ..row("safe", Some(9_000), Some(9_050)) },
                EnvelopeRow { yours: own(9_050, false), ..row("unsafe", Some(9_000), Some(9_050)) },
                EnvelopeRow { stuck: true, ..row("stuck", None, None) },
                again,
            ],
        };
        let continuation = format!("\n{:37}", "");
        let page = chart(&envelope, &Terminal::plain(90)).replace(&continuation, " ");
        for line in [
            "PARTIAL: interrupted after 10 of 13 thresholds.",
            "pause: mutual-exclusion",
            "the holder pauses between its check and its write for ...",
            "ttl      █|███·····················  holds at 9.00 s, fails at 9.05 s (3/20); promised up to 1.99 s",
            "fenced   █████████████████████████|  holds throughout, up to 40.00 s; promised",
            "liar     █████|····················  holds at 9.00 s, fails at 9.05 s (3/20); PROMISE VIOLATED",
            "deaf     ··························  the fault has no effect",
            "broken   ··························  violated without the fault",
            "idle     ··························  not exercised",
            "safe     █████·····················  holds at 9.00 s, fails at 9.05 s (3/20); held at your 4.00 s",
            "unsafe   █████·····················  holds at 9.00 s, fails at 9.05 s (3/20); VIOLATED at your \
             9.05 s",
            "stuck    ··························  inconclusive: makes no progress even without \
             the fault",
            "strange  █████·····················  holds at 9.00 s, fails at 9.05 s (3/20); holds again at 20.00 \
             s",
            "liar VIOLATES ITS PROMISE of mutual-exclusion under pause",
            "  run envelope-pause-9050",
        ] {
            assert!(page.lines().any(|found| found == line), "`{line}` is not in\n{page}");
        }
    }
}
