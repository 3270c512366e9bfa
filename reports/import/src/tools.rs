//! Checks a command against `tools.toml`, the list of package managers and compilers that `build` may run.

use super::files::{Place, normal};
use super::has;
use super::references::MARK;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::LazyLock;

/// The variables that can give a tool further commands, or other places to write to.
const STEERING: &str = "PIP_* UV_* POETRY_* PIPENV_* NPM_CONFIG_* YARN_* PNPM_* NODE_OPTIONS GOFLAGS GOENV \
    GOBIN GOPATH GOCACHE GOMODCACHE CARGO_* RUSTC* RUSTUP_* MAVEN_* GRADLE_* JAVA_* _JAVA_* JDK_* BUNDLE_* GEM_* \
    RUBYOPT COMPOSER* LD_* GIT_* XDG_* BASH_ENV PATH HOME TMPDIR VIRTUAL_ENV CC CXX PREFIX";
const HARMLESS: &str = "PIP_INDEX_URL PIP_EXTRA_INDEX_URL PIP_TRUSTED_HOST PIP_NO_CACHE_DIR PIP_DEFAULT_TIMEOUT \
    PIP_DISABLE_PIP_VERSION_CHECK UV_INDEX_URL UV_LINK_MODE UV_COMPILE_BYTECODE NPM_CONFIG_REGISTRY \
    NPM_CONFIG_LOGLEVEL POETRY_VERSION POETRY_NO_INTERACTION BUNDLE_WITHOUT";

static TOOLS: LazyLock<BTreeMap<String, Vec<Tool>>> =
    LazyLock::new(|| toml::from_str(include_str!("tools.toml")).expect("the list is valid"));

/// Each list is separated by spaces. A final `*` matches anything, and an option with a final `=` takes a value.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Tool {
    /// The programs, with their subcommands.
    names: Vec<String>,
    /// What is written instead of the name, and after the arguments.
    line: Option<String>,
    pub(super) suffix: Option<String>,
    pub(super) role: Role,
    pub(super) writes: Writes,
    /// It needs one of these files, and would otherwise find that of a directory above the copy.
    manifest: Option<String>,
    options: String,
    /// The options that only make sense in an image.
    dropped: String,
    operands: String,
    /// The operands that do more than compile, each with the one that does not.
    renamed: BTreeMap<String, String>,
    refused: String,
}

#[derive(Clone, Copy, Default, PartialEq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Role {
    Pip,
    Python,
    NodePackages,
    NodeCompiler,
    Go,
    /// It installs programs in the prefix.
    Programs,
    /// It keeps its results in `target`.
    Incremental,
    #[default]
    Other,
}

/// What a command writes next to the sources.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Writes {
    #[default]
    Nothing,
    Temporary,
    Results,
}

/// A command that the list admits.
pub(super) struct Call {
    pub(super) tool: &'static Tool,
    pub(super) program: &'static str,
    pub(super) line: &'static str,
    /// Each has an option, a value or both.
    pub(super) arguments: Vec<(Option<String>, Option<String>)>,
}

fn matches(patterns: &str, word: &str) -> bool {
    let mut patterns = patterns.split_whitespace();
    patterns.any(|it| it.strip_suffix('*').map_or(it == word, |start| word.starts_with(start)))
}

/// Whether a part of a text is a path that may lead out of the working directory.
fn may_leave(text: &str) -> bool {
    let text = if text.contains("file:") { text.to_owned() } else { text.replace("://", "") };
    let mut parts = text.split([' ', '=', ':', ',']);
    parts
        .any(|it| it.starts_with('/') || it.starts_with("~/") || it.split('/').any(|it| it == ".."))
        || text.starts_with('~')
}

/// Whether a command of `build` may get a variable.
pub(super) fn admits_variable(name: &str, value: &str) -> bool {
    let is_name = name.starts_with(|it: char| !it.is_ascii_digit())
        && name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
    let name = name.to_uppercase();
    let is_address = value.contains("://") && !value.starts_with("http");
    (is_name && !value.contains(MARK) && !may_leave(value) && !is_address)
        && (has(HARMLESS, &name) || !matches(STEERING, &name))
}

/// An argument with the paths of the checkout, unless one of them is not in `context`.
pub(super) fn confined(word: &str, place: &Place<'_>, context: &Path) -> Option<String> {
    let word = place.word(word);
    let option = word.split_once('=').filter(|_| word.starts_with('-'));
    let path = option.map_or(&*word, |it| it.1);
    // The copy has another name, so a path may not leave `context` even for a part of its way.
    let mut steps = Path::new(path).ancestors().map(|it| normal(&place.outside.join(it)));
    let is_inside = !path.starts_with(['/', '~'])
        && !path.contains([' ', '=', ':', ','])
        && steps.all(|it| it.starts_with(context));
    let name = word.split([' ', '=', ':']).next().unwrap_or_default();
    let is_attached = name.starts_with('-') && (name.contains('/') || name.ends_with(".."));
    (!is_attached && (is_inside || !may_leave(&word))).then_some(word)
}

/// The words after a tool's name, whose parts options may separate.
fn after<'a>(name: &str, words: &[&'a str]) -> Option<Vec<&'a str>> {
    let mut rest = words.to_vec();
    for part in name.split(' ') {
        let is_next = |it: &&str| *it == part || !part.starts_with('-') && !it.starts_with('-');
        let position = rest.iter().position(is_next)?;
        (rest.remove(position) == part).then_some(())?;
    }
    Some(rest)
}

/// The command that a launcher such as `npx` or `python -m` runs, without the directory of its program.
fn unwrapped<'a>(words: &[&'a str]) -> Vec<&'a str> {
    let mut words = words.to_vec();
    if let Some(program) = words.first_mut() {
        let installed = program.rsplit_once("bin/").filter(|it| {
            it.0.starts_with('/') || it.0.ends_with("node_modules/.") || it.0.ends_with("venv/")
        });
        *program = installed.map_or(*program, |it| it.1);
        *program = program.trim_end_matches(|it: char| it.is_ascii_digit() || it == '.');
    }
    let launcher = match words[..] {
        ["python", "-m", ..] | ["npx", "-y" | "--yes" | "--no-install", ..] => 2,
        ["pnpm" | "yarn", "exec" | "run", ..] => 2,
        ["npx", ..] => 1,
        ["pnpm" | "yarn", next, ..] if !matches("-* install i", next) => 1,
        _ => 0,
    };
    words.split_off(launcher)
}

/// `directory` is where the command runs, in `context`.
pub(super) fn admit(words: &[&str], directory: &Path, context: &Path) -> Option<Call> {
    let words = unwrapped(words);
    let mut names = TOOLS["tool"].iter().flat_map(|it| it.names.iter().map(move |name| (it, name)));
    let (tool, name, rest) = names.find_map(|it| Some((it.0, it.1, after(it.1, &words)?)))?;
    let mut parents = directory.ancestors().take_while(|it| it.starts_with(context));
    let exists = |names: &str| parents.any(|at| names.split(' ').any(|it| at.join(it).is_file()));
    let is_refused = rest.iter().any(|it| matches(&tool.refused, it));
    (tool.manifest.as_deref().is_none_or(exists) && !is_refused).then_some(())?;
    let mut rest = rest.into_iter();
    let mut arguments = Vec::new();
    while let Some(word) = rest.next() {
        let (option, value) = word.split_once('=').map_or((word, None), |it| (it.0, Some(it.1)));
        let takes_value = |list| has(list, &format!("{option}="));
        if !word.starts_with('-') {
            let word = tool.renamed.get(word).map_or(word, String::as_str);
            arguments.push(matches(&tool.operands, word).then(|| (None, Some(word.to_owned())))?);
        } else if takes_value(&tool.options) {
            let value = value.or_else(|| rest.next())?;
            arguments.push((Some(option.to_owned()), Some(value.to_owned())));
        } else if takes_value(&tool.dropped) {
            value.or_else(|| rest.next())?;
        } else if !matches(&tool.dropped, word) {
            arguments.push(matches(&tool.options, word).then(|| (Some(word.to_owned()), None))?);
        }
    }
    let program = name.split(' ').next()?;
    let line = tool.line.as_ref().unwrap_or(name);
    Some(Call { tool, program, line, arguments })
}
