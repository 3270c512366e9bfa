//! Model-checking results in a comparison.

use crate::checks::page;
use crate::report::Report;
use locklab_text::terminal::{Terminal, TextStyle};

/// One paragraph for each configuration, by protocol, with the command that does it again; nothing
/// where no check joined the report.
pub fn models(report: &Report, terminal: &Terminal) -> String {
    if report.checks.is_empty() {
        return String::new();
    }
    let mut text = format!("{}\n\n", terminal.paint(TextStyle::Bold, "Model checking"));
    let about = "Every interleaving of messages, timers and crashes within bounds, with arbitrary timing. \
         \"Holds within bounds\" means that no reachable state violates the guarantee.";
    text += &format!("{}\n\n", terminal.paint(TextStyle::Dim, &terminal.wrap(about, 0)));
    for protocol in &report.protocols {
        for check in report.checks_of(&protocol.name) {
            text += page(check, terminal, false).trim_end();
            text.push('\n');
            let replay = report.cells_of(check).find_map(|cell| cell.replay.as_deref());
            if let Some(replay) = replay {
                text += &format!("      {}\n", terminal.paint(TextStyle::Dim, replay));
            }
            text.push('\n');
        }
    }
    text
}
