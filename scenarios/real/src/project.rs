//! Paths in saved findings. They are relative to the project, so that each checkout replays its
//! own code.

use crate::server_version;
use std::path::Path;

/// The path of a file within its project: its repository, or else the working directory. Other
/// paths, and the names of shipped adapters and servers, are returned as they are.
pub(crate) fn relative(path: &str) -> String {
    let file = Path::new(path);
    let here = std::env::current_dir().and_then(|it| it.canonicalize()).ok();
    let repository = file.ancestors().skip(1).find(|directory| directory.join(".git").exists());
    let root = repository.or(here.as_deref()).filter(|_| file.is_absolute());
    match root.and_then(|root| file.strip_prefix(root).ok()) {
        // The prefix tells a path from a name.
        Some(within) => format!("./{}", within.display()),
        None => path.to_owned(),
    }
}

/// Finds a recorded path in the project of the working directory, or else in that of the finding.
pub fn locate(recorded: &str, finding: &Path) -> Option<String> {
    if !recorded.contains('/') || Path::new(recorded).is_absolute() {
        return Some(recorded.to_owned());
    }
    if let (file, Some(version)) = server_version::split(recorded)
        && let Some(file) = locate(file, finding)
    {
        return Some(format!("{file}@{version}"));
    }
    let starts = [Path::new("."), finding].map(|start| start.canonicalize().ok());
    let file = starts.iter().flatten().find_map(|start| {
        // A checkout inside another, such as a worktree, must not borrow the outer one's files.
        let top = start.ancestors().find(|directory| directory.join(".git").exists());
        let mut roots =
            start.ancestors().take_while(|it| top.is_none_or(|top| it.starts_with(top)));
        roots.find_map(|root| root.join(recorded).canonicalize().ok())
    })?;
    Some(file.display().to_string())
}
