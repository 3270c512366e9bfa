//! The directory of a validation: `*.jsonl` files with one library run per line, and `results.json`.

use crate::validation::Record;
use locklab_cli::error::CliError;
use locklab_cli::input::read_text;
use locklab_cli::output::Output;
use locklab_formats::merge::Shard;
use locklab_limits::validation::{Evidence, Pair};
use locklab_text::visible::visible_path;
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// The recorded runs of real libraries.
pub(super) struct Store {
    directory: PathBuf,
    shard: Option<Shard>,
    records: Vec<Record>,
    /// The keys and seeds of the records that need not be run again.
    done: BTreeSet<(String, u64)>,
}

impl Store {
    /// Reads all runs in a directory, which is created first if `create` is set.
    pub(super) fn open(path: &Path, shard: Option<Shard>, create: bool) -> Result<Self, CliError> {
        if create {
            fs::create_dir_all(path).map_err(|error| CliError::unwritable(path, &error))?;
        }
        let files: io::Result<BTreeSet<PathBuf>> =
            fs::read_dir(path).and_then(|files| files.map(|file| Ok(file?.path())).collect());
        let files = files.map_err(|error| {
            let help = "give `--dir` the directory of an earlier `locklab-dev validate`";
            CliError::File(format!("cannot read `{}`: {error}\n  help: {help}", visible_path(path)))
        })?;
        let records = Vec::new();
        let done = BTreeSet::new();
        let mut store = Self { directory: path.to_owned(), shard, records, done };
        for file in files.iter().filter(|file| file.extension().is_some_and(|it| it == "jsonl")) {
            for (number, line) in (1..).zip(read_text(file)?.lines()) {
                store.add(serde_json::from_str(line).map_err(|error| {
                    CliError::File(format!(
                        "{}:{number}: not a recorded run: {error}\n  help: delete the line to \
                         repeat the run",
                        visible_path(file)
                    ))
                })?);
            }
        }
        Ok(store)
    }

    fn add(&mut self, record: Record) {
        // An inconclusive run is repeated, because its cause may have been fixed.
        if record.observed.inconclusive.is_none() {
            self.done.insert((record.key.clone(), record.seed));
        }
        self.records.push(record);
    }

    pub(super) fn records(&self) -> &[Record] {
        &self.records
    }

    pub(super) fn has(&self, key: &str, seed: u64) -> bool {
        self.done.contains(&(key.to_owned(), seed))
    }

    /// Adds a run with a single write, so that an interruption leaves no partial line.
    pub(super) fn append(&mut self, pair: &Pair, record: Record) -> Result<(), CliError> {
        let shard = self.shard.map(|Shard { number, of }| format!(".{number}-of-{of}"));
        let name = format!("{}{}.jsonl", pair.product, shard.unwrap_or_default());
        let path = self.directory.join(name);
        let line = serde_json::to_string(&record).expect("a record is JSON") + "\n";
        let file = File::options().create(true).append(true).open(&path);
        file.and_then(|mut file| file.write_all(line.as_bytes()))
            .map_err(|error| CliError::unwritable(&path, &error))?;
        self.add(record);
        Ok(())
    }

    /// Replaces the results of these products in `results.json`, and keeps those of others.
    pub(super) fn save_results(&self, results: &[Evidence]) -> Result<(), CliError> {
        let path = self.directory.join("results.json");
        let mut all: Vec<Evidence> = match path.exists() {
            true => serde_json::from_str(&read_text(&path)?)
                .map_err(|error| CliError::unfit("a file of validation results", &path, &error))?,
            false => Vec::new(),
        };
        all.retain(|old| results.iter().all(|new| new.product != old.product));
        all.extend_from_slice(results);
        all.sort_by(|a, b| a.product.cmp(&b.product));
        Output::updating(&path)?
            .write(|file| writeln!(file, "{}", serde_json::to_string_pretty(&all)?));
        Ok(())
    }
}
