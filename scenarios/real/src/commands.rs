//! The commands of a recipe, and the search path for their programs.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// A command in a folder, found in these folders too.
pub(super) fn command(words: &[String], path: &[String], folder: &Path) -> Command {
    let (program, arguments) = words.split_first().map_or(("", &[][..]), |(it, rest)| (it, rest));
    let mut command = Command::new(program);
    command.env("PATH", search_path(path));
    command.args(arguments).current_dir(folder).stdin(Stdio::null());
    command
}

/// The `PATH` of a recipe's commands: these directories, then the usual ones.
pub(super) fn search_path(path: &[String]) -> OsString {
    let mut folders: Vec<PathBuf> = path.iter().filter_map(|one| last_like(one)).collect();
    let usual = std::env::var_os("PATH").unwrap_or_default();
    folders.extend(std::env::split_paths(&usual));
    // Where servers are that only root starts.
    folders.extend(["/usr/sbin", "/usr/local/sbin"].map(PathBuf::from));
    std::env::join_paths(folders).unwrap_or(usual)
}

/// The value of a variable that lists paths. Programs run in other directories, so a relative entry
/// that exists here is preceded by its absolute form.
pub(super) fn inherited_paths(name: &str) -> Option<OsString> {
    let value = std::env::var_os(name)?;
    let entries = std::env::split_paths(&value).flat_map(|entry| {
        let is_here = entry.exists() || entry.ends_with("*");
        let absolute = std::path::absolute(&entry).ok().filter(|_| entry.is_relative() && is_here);
        absolute.into_iter().chain([entry])
    });
    let resolved = std::env::join_paths(entries).ok();
    resolved.or(Some(value))
}

/// The last folder whose name is like this, where `*` stands for any one name.
fn last_like(path: &str) -> Option<PathBuf> {
    let Some((before, after)) = path.split_once("/*") else { return Some(path.into()) };
    let mut names: Vec<PathBuf> =
        std::fs::read_dir(before).ok()?.flatten().map(|entry| entry.path()).collect();
    names.sort();
    names.pop().map(|last| last.join(after.trim_start_matches('/')))
}

/// Returns the first line that a command prints; `None` if it cannot be run or fails.
pub(super) fn first_line(words: &[String], path: &[String], folder: &Path) -> Option<String> {
    let said = command(words, path, folder).output().ok()?;
    let text = if said.stdout.is_empty() { said.stderr } else { said.stdout };
    let text = String::from_utf8_lossy(&text);
    said.status.success().then(|| text.lines().next().unwrap_or_default().trim().to_owned())
}
