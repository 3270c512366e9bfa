//! The adapters and recipes that this user has run by path, kept in the cache directory.
//!
//! The list is only a convenience: without it, `replay` and `shrink` ask for `--adapter`.

use std::env;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::PathBuf;

pub(super) fn contains(adapter: &str, server: &str) -> bool {
    let text = file().and_then(|file| fs::read_to_string(file).ok()).unwrap_or_default();
    let wanted = line(adapter, server);
    text.lines().any(|line| line == wanted)
}

pub(super) fn record(adapter: &str, server: &str) {
    let append = |file: PathBuf| -> io::Result<()> {
        file.parent().map_or(Ok(()), fs::create_dir_all)?;
        let mut file = File::options().create(true).append(true).open(file)?;
        file.write_all((line(adapter, server) + "\n").as_bytes())
    };
    if !contains(adapter, server) {
        let _optional = file().map(append);
    }
}

fn line(adapter: &str, server: &str) -> String {
    serde_json::json!({ "adapter": adapter, "server": server }).to_string()
}

fn file() -> Option<PathBuf> {
    let directory = |name| env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let cache = directory("XDG_CACHE_HOME").or_else(|| Some(directory("HOME")?.join(".cache")))?;
    Some(cache.join("locklab/adapters-used.jsonl"))
}
