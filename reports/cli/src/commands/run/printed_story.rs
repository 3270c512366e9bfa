//! Prints the story of one run, below a description of its scenario.

use super::{Pair, Run};
use crate::output::{self, story_line};
use locklab_contract::contract::Fencing;
use locklab_scenarios::recorded_run::RecordedRun;
use locklab_scenarios::story::{self, StoryDetail, StoryLine};
use locklab_text::terminal::{Terminal, TextStyle};
use locklab_text::visible::one_line;

/// The number of bytes of a story that are printed at once.
const PRINTED: usize = 1 << 16;

/// Explains how the guarantees about servers apply to a peer-to-peer lock.
const NO_SERVERS: &str =
    "none. The clients grant the lock to each other, so they also act as its servers.";

impl Run {
    /// Prints the short story, or every event with `--everything`.
    pub(super) fn print_story(
        &self,
        run: &dyn RecordedRun,
        story: &[StoryLine],
        pair: &Pair<'_>,
        terminal: &Terminal,
    ) {
        if self.quiet {
            return;
        }
        let scenario = pair.scenario;
        let title = format!("{} in {}, seed {}", pair.name, scenario.name, run.outcome().seed);
        let mut page = format!("{}\n", terminal.paint(TextStyle::Bold, &title));
        let storage = storage_line(scenario.fencing, pair.lock.semantics().fenced);
        let storage = if scenario.script.is_none() { storage } else { "" }.to_owned();
        let peers = if pair.lock.servers() == 0 { NO_SERVERS } else { "" }.to_owned();
        let about = &scenario.about;
        let source = &scenario.source;
        for (label, text) in
            [("Scenario: ", about), ("Based on: ", source), ("Servers: ", &peers), ("", &storage)]
        {
            if !text.trim().is_empty() {
                page += &format!("{}\n", terminal.wrap(&format!("{label}{}", one_line(text)), 0));
            }
        }
        page.push('\n');
        let mut tell = |line: &StoryLine| {
            page += &story_line(line, terminal);
            if page.len() > PRINTED {
                output::print(&std::mem::take(&mut page));
            }
        };
        if self.everything {
            let detail = StoryDetail::Everything;
            let within = pair.within.clone();
            story::write_each_line(run, detail, within, &mut |line| tell(&line));
        } else {
            story.iter().for_each(tell);
        }
        output::print(&(page + "\n"));
    }
}

/// Describes the fencing of a run, which depends on both the scenario and the lock.
fn storage_line(fencing: Fencing, has_tokens: bool) -> &'static str {
    match fencing {
        _ if !has_tokens => "Fencing: not possible, because this lock issues no tokens.",
        Fencing::None => "Fencing: off. The storage ignores tokens.",
        Fencing::Writes => "Fencing: the storage rejects writes with a stale token.",
        Fencing::ReadsAndWrites => {
            "Fencing: the storage rejects reads and writes with a stale token."
        }
    }
}
