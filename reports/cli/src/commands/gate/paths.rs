//! The paths of scenario files in a baseline. They are stored relative to the baseline, so that
//! the gate works from any directory.

use crate::output;
use locklab_formats::gate::Baseline;
use locklab_formats::visible::visible_path;
use std::iter::repeat_n;
use std::path::{Component, Path, PathBuf};

/// Makes the paths of a baseline that was read from `file` relative to the working directory.
pub(super) fn resolve(baseline: &mut Baseline, file: &Path) {
    for stored in baseline.scenarios.iter_mut().filter_map(|scenario| scenario.path.as_mut()) {
        let beside = directory(file).join(&stored);
        let here = Path::new(stored);
        let beside_name = visible_path(&beside);
        let here_name = visible_path(here);
        // Earlier releases stored the path as it was typed, relative to the working directory.
        if here.is_file() && !beside.exists() {
            output::tell(&format!(
                "warning: `{beside_name}` does not exist; using `{here_name}` from the working directory\n\
                 help: `gate --update` stores the path relative to the baseline"
            ));
            continue;
        }
        if here.is_file()
            && beside.is_file()
            && std::fs::read(here).ok() != std::fs::read(&beside).ok()
        {
            output::tell(&format!(
                "warning: using `{beside_name}`, not `{here_name}`: paths in a baseline are relative to the baseline"
            ));
        }
        *stored = beside.to_string_lossy().into_owned();
    }
}

/// Makes the paths of a baseline that will be written to `file` relative to that file.
///
/// The paths come from a report, which may have been written in another directory. If one does
/// not exist here, the `previous` baseline's resolved path is tried, then the report's directory.
pub(super) fn make_relative(
    baseline: &mut Baseline,
    file: &Path,
    previous: Option<&Baseline>,
    report: Option<&Path>,
) {
    for scenario in &mut baseline.scenarios {
        let Some(path) = &mut scenario.path else { continue };
        let mut known = previous.into_iter().flat_map(|previous| &previous.scenarios);
        let known =
            known.find(|known| known.name == scenario.name).and_then(|known| known.path.as_ref());
        let candidates = [
            Some(PathBuf::from(&path)),
            known.map(PathBuf::from),
            report.map(|report| directory(report).join(&path)),
        ];
        let found = candidates.into_iter().flatten().find(|candidate| candidate.is_file());
        if let Some(relative) = found.and_then(|found| relative(&found, directory(file))) {
            *path = relative;
        }
    }
}

/// The directory of a file; empty for the working directory.
fn directory(file: &Path) -> &Path {
    file.parent().unwrap_or(Path::new(""))
}

/// The path from `base` to `file`, with forward slashes; absolute if they share only the root.
fn relative(file: &Path, base: &Path) -> Option<String> {
    let real = |directory: &Path| Path::new(".").join(directory).canonicalize().ok();
    let file = real(directory(file))?.join(file.file_name()?);
    let base = real(base)?;
    let shared: Vec<Component<'_>> = file
        .components()
        .zip(base.components())
        .take_while(|(a, b)| a == b)
        .map(|(a, _)| a)
        .collect();
    let up = base.components().count() - shared.len();
    if up > 0 && !shared.iter().any(|part| matches!(part, Component::Normal(_))) {
        return file.to_str().map(str::to_owned);
    }
    let down = file.components().skip(shared.len()).map(|part| part.as_os_str().to_str());
    let parts: Vec<&str> = repeat_n(Some(".."), up).chain(down).collect::<Option<_>>()?;
    // A bare name without the extension could be taken for a built-in scenario.
    let is_bare = matches!(parts[..], [name] if !name.ends_with(".toml"));
    Some(format!("{}{}", if is_bare { "./" } else { "" }, parts.join("/")))
}
