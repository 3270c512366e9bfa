//! Generates the inputs of a case from a seed.

use crate::Result;
use locklab_contract::contract::Guarantee;
use locklab_scenarios::artifact::Artifact;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::Recording;
use locklab_sim::rng::SimRng;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::path::Path;

/// Returns the words of a command, and writes the inputs that they name into a directory.
pub(crate) fn expand(command: &str, scale: u64, seed: u64, dir: &Path) -> Result<Vec<String>> {
    let mut words = Vec::new();
    for word in command.split_whitespace() {
        let mut word = word.replace("SEED", &seed.to_string());
        if let Some((before, rest)) = word.split_once('{')
            && let Some((number, after)) = rest.split_once('}')
        {
            word = format!("{before}{}{after}", number.parse::<u64>()? * scale);
        }
        match word.strip_suffix(')').and_then(|it| it.split_once('(')) {
            Some((kind, sizes)) => words.extend(Input::new(sizes, seed)?.write(kind, dir)?),
            None if word == "TREE" => words.push(concat!(env!("CARGO_MANIFEST_DIR"), "/..").into()),
            None => words.push(word),
        }
    }
    Ok(words)
}

struct Input<'a> {
    sizes: BTreeMap<&'a str, u64>,
    rng: SimRng,
}

impl<'a> Input<'a> {
    fn new(sizes: &'a str, seed: u64) -> Result<Self> {
        let pairs = sizes.split(',').filter_map(|pair| pair.split_once('='));
        let sizes = pairs.map(|(key, size)| Ok((key, size.parse()?))).collect::<Result<_>>()?;
        Ok(Self { sizes, rng: SimRng::new(seed, &"inputs") })
    }

    fn size(&self, key: &str, default: u64) -> u64 {
        self.sizes.get(key).copied().unwrap_or(default)
    }

    /// Returns the arguments that name the input.
    fn write(mut self, kind: &str, dir: &Path) -> Result<Vec<String>> {
        let name = format!("input.{kind}");
        let path = dir.join(&name);
        match kind {
            "toml" => fs::write(path, self.scenario("generated", 0))?,
            "finding" => self.finding(&path)?,
            "jsonl" | "csv" | "edn" | "log" => self.history(kind, &path)?,
            "directory" | "scenarios" => {
                fs::create_dir_all(&path)?;
                let mut options = Vec::new();
                for number in 0..self.size("files", 1) {
                    let file = format!("{name}/s{number}.toml");
                    fs::write(dir.join(&file), self.scenario(&format!("s{number}"), 3))?;
                    options.extend(["--scenario".to_owned(), file]);
                }
                if kind == "scenarios" {
                    return Ok(options);
                }
            }
            _ => return Err(format!("`{kind}` is no kind of input").into()),
        }
        Ok(vec![name])
    }

    fn scenario(&mut self, name: &str, default_faults: u64) -> String {
        let (seconds, clients) = (self.size("seconds", 30), self.size("clients", 3));
        let mut text = format!("name = '{name}'\nheal_at = '{seconds}s'\nclients = {clients}\n");
        text.extend(self.sizes.get("servers").map(|servers| format!("servers = {servers}\n")));
        let settle = |time| format!("settle = '{time}s'\nprogress_within = '1s'\n");
        text.extend(self.sizes.get("settle").map(settle));
        text += &format!("[workload]\nlocks = {}\n", self.size("locks", 1));
        // Faults follow one another in the second half, so that each takes effect.
        let faults = self.size("faults", default_faults);
        for number in 0..faults {
            let slot = seconds * 500 / faults;
            let at = seconds * 500 + number * slot + self.rng.below(slot / 4);
            let client = self.rng.between(1, clients);
            let fault = match self.rng.below(3) {
                0 => format!("pause = {{ target = 'c{client}'"),
                1 => format!("crash = {{ target = 'c{client}'"),
                _ => format!("cut = {{ from = 'c{client}', to = 'servers'"),
            };
            let time = self.rng.between(slot / 2, slot * 3 / 4).min(15_000);
            text += &format!("[[fault]]\nwhen = '{at}ms'\n{fault}, for = '{time}ms' }}\n");
        }
        text
    }

    /// Saves a run of `ttl` in which a holder pauses past its lease.
    fn finding(&mut self, path: &Path) -> Result<()> {
        let pause = "[[fault]]\nwhen = { event = 'checked', nth = 3 }\n\
                     pause = { target = 'subject', for = '15s' }\n";
        let scenario = Scenario::from_toml("finding", &(self.scenario("finding", 2) + pause))?;
        let registry = Registry::builtin();
        let entry = registry.entry("ttl")?;
        let (outcome, schedule) = entry.build(&scenario).record_schedule(
            &scenario,
            self.rng.number(),
            Recording::Nothing,
        );
        let artifact =
            Artifact::new(entry, scenario, schedule, Guarantee::MutualExclusion, &outcome);
        Ok(artifact.save(path, entry)?)
    }

    /// Writes critical sections that follow one another. In the last ones, a second client overlaps.
    fn history(&mut self, kind: &str, path: &Path) -> Result<()> {
        let mut file = BufWriter::new(File::create(path)?);
        if kind == "csv" {
            writeln!(file, "client,lock,action,called,returned,outcome")?;
        }
        let (sections, clients) = (self.size("sections", 1), self.size("clients", 10));
        for section in 0..sections {
            let (client, lock) = (self.rng.below(clients), self.rng.below(self.size("locks", 100)));
            let mut steps = vec![(client, "acquire", 0), (client, "release", 900)];
            if section + self.size("overlaps", 0) >= sections {
                steps.splice(1..1, [(clients, "acquire", 100), (clients, "release", 800)]);
            }
            for (client, action, after) in steps {
                let ms = section * 1_000 + after + self.rng.below(50);
                writeln!(file, "{}", line(kind, client, lock, action, ms))?;
            }
        }
        Ok(file.flush()?)
    }
}

fn line(kind: &str, client: u64, lock: u64, action: &str, ms: u64) -> String {
    let (day, hour, minute) = (1 + ms / 86_400_000, ms / 3_600_000 % 24, ms / 60_000 % 60);
    let time =
        format!("2026-01-{day:02}T{hour:02}:{minute:02}:{:02}.{:03}Z", ms / 1000 % 60, ms % 1000);
    let edn = |kind, ms| {
        format!(
            "{{:process {client}, :type :{kind}, :f :{action}, :value [{lock} nil], :time {ms}000000}}"
        )
    };
    match kind {
        "csv" => format!("pod-{client},job-{lock},{action},{time},{time},ok"),
        "edn" => format!("{}\n{}", edn("invoke", ms + 1), edn("ok", ms + 3)),
        "log" => format!("time={time} client=pod-{client} event={action}d lock=job-{lock}"),
        _ => format!(
            r#"{{"time":"{time}","client":"pod-{client}","event":"{action}d","lock":"job-{lock}"}}"#
        ),
    }
}
