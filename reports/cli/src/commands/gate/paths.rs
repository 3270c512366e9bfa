//! The paths of scenario files in a baseline. They are stored relative to the baseline, so that
//! the gate works from any directory.

use locklab_formats::gate::Baseline;
use std::iter::repeat_n;
use std::path::{Component, Path, PathBuf};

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
pub(super) fn directory(file: &Path) -> &Path {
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
