//! Shows the progress of long work: as a bar on a terminal, and otherwise as occasional lines.

use super::tell;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle, WeakProgressBar};
use locklab_text::terminal::is_watched;
use std::thread;
use std::time::Duration;

/// Short commands log nothing, and a CI system does not mistake a long one for a stuck job.
const LOG_INTERVAL: Duration = Duration::from_secs(5 * 60);

/// Returns a progress bar that counts in this unit, and estimates the remaining time.
pub(crate) fn bar(quiet: bool, unit: &'static str) -> ProgressBar {
    let template = format!("{{bar:30}} {{pos}}/{{len}} {unit}, {{eta}} left  {{msg}}");
    styled_bar(quiet, unit, &template)
}

/// Returns a progress bar that a terminal shows with this `indicatif` template.
pub(crate) fn styled_bar(quiet: bool, unit: &'static str, template: &str) -> ProgressBar {
    let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::hidden());
    if quiet {
        return bar;
    }
    if is_watched() {
        bar.set_style(ProgressStyle::with_template(template).expect("the template is valid"));
        bar.set_draw_target(ProgressDrawTarget::stderr());
        bar.enable_steady_tick(Duration::from_millis(200));
    } else {
        let weak = bar.downgrade();
        // If the thread cannot start, the work continues without a log.
        let _ = thread::Builder::new().spawn(move || log(&weak, unit, LOG_INTERVAL, tell));
    }
    bar
}

/// Writes a line after each interval, until the bar is finished or dropped.
fn log(bar: &WeakProgressBar, unit: &str, interval: Duration, mut write: impl FnMut(&str)) {
    loop {
        thread::sleep(interval);
        let Some(bar) = bar.upgrade().filter(|bar| !bar.is_finished()) else { return };
        let total = bar.length().map_or_else(String::new, |total| format!(" of {total}"));
        write(&format!("{} s: {}{total} {unit}", bar.elapsed().as_secs(), bar.position()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_follows_the_bar_until_it_is_finished() {
        let bar = bar(true, "runs");
        let mut counts = Vec::new();
        log(&bar.downgrade(), "runs", Duration::ZERO, |line| {
            counts.push(line.split_once(" s: ").expect("it starts with the time").1.to_owned());
            bar.set_length(2);
            bar.inc(1);
            if bar.position() == 2 {
                bar.finish_and_clear();
            }
        });
        assert_eq!(counts, ["0 runs", "1 of 2 runs"]);
    }
}
