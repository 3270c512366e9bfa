//! The errors of reading, applying and building mutants.

use locklab_contract::text::UsageError;
use std::io;
use std::path::{Path, PathBuf};

/// The reason why the mutants of a source tree cannot be built.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "each message documents its variant")]
pub enum TreeError {
    #[error("cannot {action} `{}`: {error}", path.display())]
    Io { action: &'static str, path: PathBuf, error: io::Error },
    #[error(
        "cannot read `{}`: {why}; run `mutants` in the source tree of Locklab or of your own lock, \
         or pass --tree",
        manifest.display()
    )]
    NoTree { manifest: PathBuf, why: String },
    #[error("`{0}` has no `locklab` binary")]
    NoBinary(String),
    #[error("`{}`: {error}", path.display())]
    Header { path: PathBuf, error: HeaderError },
    #[error("`{}`: {error}", path.display())]
    Bugs { path: PathBuf, error: Box<toml::de::Error> },
    #[error("{id} is not a unified diff: {why}")]
    NoDiff { id: String, why: String },
    #[error("{0} creates or removes a file; a mutant may only modify files")]
    CreatesFile(String),
    #[error("{id} modifies `{file}`, which is not a text file")]
    NotText { id: String, file: String },
    #[error("{id} does not apply to `{file}`: {why}")]
    DoesNotApply { id: String, file: String, why: String },
    #[error("{0} changes nothing")]
    ChangesNothing(String),
    #[error("the source tree does not build with {} applied:\n{output}", ids.join(", "))]
    Build { ids: Vec<String>, output: String },
}

impl TreeError {
    /// Returns the conversion for an error in an `action`, such as `read`, on this file.
    pub fn io(action: &'static str, path: &Path) -> impl Fn(io::Error) -> Self {
        move |error| Self::Io { action, path: path.to_owned(), error }
    }
}

/// The reason why a text is not a mutant.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "each message documents its variant")]
pub enum HeaderError {
    #[error("missing diff: no line begins with `--- `")]
    MissingDiff,
    #[error("missing header line `{0}: ...`")]
    MissingLine(&'static str),
    #[error("unknown header line `{0}: ...`")]
    UnknownLine(String),
    #[error("invalid header line `{0}`; expected `name: ...`")]
    InvalidLine(String),
    #[error("unknown kind `{0}`; expected `fault`, `benign` or `open`")]
    UnknownKind(String),
    #[error(transparent)]
    UnknownName(#[from] UsageError),
    #[error("its change is not guarded by `{0}`")]
    Unguarded(String),
    #[error("it uses the switch of another mutant")]
    OtherSwitch,
    #[error("duplicate mutant id {0}")]
    DuplicateId(String),
}
