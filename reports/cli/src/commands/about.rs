//! `locklab about`: describes a lock or product.

mod profile;
mod validation;

use crate::error::CliError;
use crate::output;
use clap::Args;
use locklab_formats::exit::Exit;
use locklab_formats::tables::limit_items;
use locklab_limits::advice::LimitTable;
use locklab_protocols::locks;
use locklab_protocols::profiles::Product;
use locklab_real::Adapter;
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::scenario::Overrides;
use locklab_scenarios::{catalogue, program};
use locklab_text::terminal::{Terminal, TextStyle};
use profile::Section;
use std::fmt::Write;

/// Applies to every lock, and is the deciding fact for many users.
const TWICE: &str = "\
No lock alone prevents a duplicate action, such as a double payment: a paused holder resumes while the next \
holder is working. The receiver must reject the duplicate, with a fencing token or an idempotency key.";

/// Describes locks.
#[derive(Args, Debug)]
pub(crate) struct About {
    /// Locks, products or libraries
    #[arg(required = true)]
    names: Vec<String>,
    /// For a product, also show replay commands, settings, known bugs, differences and sources
    #[arg(long)]
    details: bool,
}

impl About {
    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        let about = |name: &String| -> Result<String, CliError> {
            let lock = crate::options::named::lock(name)?;
            Ok(match lock.product().filter(|_| !self.details) {
                Some(product) => of_product(lock, product, terminal),
                None => of_lock(lock, terminal),
            })
        };
        let all = self.names.iter().map(about).collect::<Result<Vec<String>, _>>()?;
        output::print(&format!("{}\n{}\n", all.join("\n\n"), terminal.wrap(TWICE, 0)));
        Ok(Exit::Fine)
    }
}

/// Returns a product's limits and behavior, which fit on one screen.
fn of_product(lock: &'static RegisteredLock, product: &Product, terminal: &Terminal) -> String {
    let sections = [limits(lock, false), profile::behavior_section(product)];
    let name = lock.name();
    let call = program::call();
    let more =
        format!("For replay commands, known bugs and sources: {call} about {name} --details");
    format!("{}\n{}\n", with_sections(lock, sections.into(), terminal), terminal.wrap(&more, 2))
}

fn limits(lock: &'static RegisteredLock, replays: bool) -> Section {
    let table = LimitTable::measure(&[lock], &Overrides::default());
    let items = table.products.iter().flat_map(|limits| limit_items(limits, replays));
    ("Limits without fencing".to_owned(), items.collect())
}

fn with_sections(lock: &RegisteredLock, sections: Vec<Section>, terminal: &Terminal) -> String {
    let name = lock.name();
    let head = terminal.wrap(&format!("{name}: {}", lock.about()), 2);
    let mut text = head.replacen(name, &terminal.paint(TextStyle::Bold, name), 1) + "\n";
    let others = &lock.description().also_called;
    if !others.is_empty() {
        let _ = writeln!(text, "{}", terminal.wrap(&format!("also: {}", others.join(", ")), 6));
    }
    for (heading, items) in sections {
        let _ = writeln!(text, "\n{}\n", terminal.paint(TextStyle::Bold, &heading));
        for item in items {
            let _ = writeln!(text, "{}", terminal.wrap(&format!("- {item}"), 2).trim_end());
        }
    }
    text
}

fn of_lock(lock: &'static RegisteredLock, terminal: &Terminal) -> String {
    let name = lock.name();
    let call = program::call();
    let mut sections = Vec::new();
    if let Some(product) = lock.product() {
        sections.push(limits(lock, true));
        sections.extend(profile::sections(product));
        sections.push(validation::section(product));
    }
    let mut text = with_sections(lock, sections, terminal);
    // The algorithm's page describes guarantees that a product on it may not have.
    let algorithm = lock.product().filter(|product| !product.is_builtin()).map(Product::algorithm);
    let directory = lock.description().family.replace('-', "_");
    if let Some(page) = locks::file(&directory, "page.md").filter(|_| algorithm.is_none()) {
        text += "\n";
        text += &render(page, terminal);
    }
    let _ = writeln!(text, "\n{}\n", terminal.paint(TextStyle::Bold, "Try it"));
    for scenario in example_scenarios(name) {
        let _ = writeln!(text, "  {call} run {scenario} --protocol {name}");
    }
    for rest in ["compare --protocol", "list settings"] {
        let _ = writeln!(text, "  {call} {rest} {name}");
    }
    if let Some(algorithm) = algorithm {
        let _ = writeln!(text, "  {call} about {algorithm}");
    }
    text + &commands(|Adapter { about, .. }| {
        about.name == name || about.simulated_as.as_deref() == Some(name)
    })
}

/// Returns the most informative scenarios for a lock: its own scenarios that violate a guarantee,
/// and the long pause with and without fencing.
fn example_scenarios(lock: &str) -> Vec<String> {
    let all = catalogue::all().into_iter().filter(|scenario| {
        let breaks = scenario.expect.get(lock).is_some_and(|known| known.breaks().next().is_some());
        breaks && scenario.protocols.contains(lock) && scenario.protocols.len() <= FEW
    });
    let own = all.map(|scenario| scenario.name).take(2);
    let for_all = ["gc-pause-past-lease-unfenced", "gc-pause-past-lease"].map(str::to_owned);
    own.chain(for_all).collect()
}

/// A scenario that lists at most this many locks is specific to them.
const FEW: usize = 3;

/// The commands that run these adapters on real servers.
fn commands(fits: impl Fn(&Adapter) -> bool) -> String {
    let fitting = locklab_real::adapters().into_iter().filter(fits);
    let call = program::call();
    fitting.map(|Adapter { about, .. }| format!("  {call} real {}\n", about.name)).collect()
}

/// Renders a page for the terminal, with bold headings and wrapped paragraphs.
fn render(page: &str, terminal: &Terminal) -> String {
    let mut text = String::new();
    // The title and the list of names have already been printed.
    for block in page.split("\n\n").skip(2) {
        if let Some(heading) = block.strip_prefix("## ") {
            let _ = writeln!(text, "{}\n", terminal.paint(TextStyle::Bold, heading));
            continue;
        }
        for item in block.replace("\n- ", "\n\n- ").split("\n\n") {
            let indent = if item.starts_with("- ") { 2 } else { 0 };
            let words: Vec<&str> = item.split_whitespace().collect();
            let _ = writeln!(text, "{}", terminal.wrap(&words.join(" "), indent).trim_end());
        }
        text.push('\n');
    }
    text.trim_end().to_owned() + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_is_rewrapped() {
        let page = "# A lock\n\n`a`\n\n## What it is\n\nTwo\nlines.\n\n## Flaws\n\n- One\n  and more.\n- Two.\n";
        let text = render(page, &Terminal::plain(80));
        assert_eq!(text, "What it is\n\nTwo lines.\n\nFlaws\n\n- One and more.\n- Two.\n");
    }

    #[test]
    fn examples_include_a_violation_of_the_lock() {
        assert!(example_scenarios("zookeeper").contains(&"zookeeper-holder-cut-off".to_owned()));
        assert!(example_scenarios("ttl-watchdog-silent").contains(&"watchdog-cut-off".to_owned()));
    }
}
