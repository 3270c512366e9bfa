//! Why a project cannot be translated.

use locklab_real::application_test::env_file::{FileError, ValueError};
use std::io;
use std::path::{Path, PathBuf};

/// Why a project cannot be translated.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct ImportError(#[from] Error);

#[derive(Debug, thiserror::Error)]
pub(super) enum Error {
    #[error("{}: {why}", file.display())]
    InFile { file: PathBuf, why: Box<Self> },
    #[error("cannot read `{}`: {why}", file.display())]
    Unreadable { file: PathBuf, why: io::Error },
    #[error("`{}` is not text", .0.display())]
    NotText(PathBuf),
    #[error(transparent)]
    WorkingDirectory(io::Error),
    #[error(transparent)]
    EnvFile(#[from] FileError),
    #[error(transparent)]
    Yaml(#[from] crate::yaml::Error),

    #[error("there are several Compose files: {}\n  help: name one of them instead of the directory", .0.join(", "))]
    SeveralComposeFiles(Vec<String>),
    #[error("it has no `services`; is it a Compose file?")]
    NotCompose,
    #[error("{} has no `services`; is it a Compose file?", .0.join(" with "))]
    NoServices(Vec<String>),
    #[error("`{key}`: {why}")]
    Interpolation { key: String, why: ValueError },
    #[error("`{key}` must be {form}")]
    Form { key: String, form: crate::canonical::Form },
    #[error("`include` and `extends` name over {} files", crate::loader::MAX_FILES)]
    TooManyFiles,
    #[error("{} includes itself; remove the cycle", .0.display())]
    IncludeCycle(PathBuf),
    #[error("each entry of `include` needs a `path`")]
    IncludeWithoutPath,
    #[error("`extends` names the unknown service `{0}`")]
    ExtendsUnknown(String),
    #[error("the service `{0}` extends itself")]
    ExtendsCycle(String),

    #[error("the number of replicas of the service `{0}` is not a number")]
    Replicas(String),
    #[error("the service `{0}` has neither `image` nor `build`")]
    NoImage(String),
    #[error("`{key}` of the service `{service}` has a quote that is not closed")]
    OpenQuote { service: String, key: &'static str },
    #[error(
        "a variable changes the quotes in `{key}` of the service `{service}`; write it as a list"
    )]
    ChangedQuotes { service: String, key: &'static str },
    #[error("`env_file` of `{service}` has the unknown format {format}; write `raw` or none")]
    EnvFileFormat { service: String, format: serde_json::Value },

    #[error(transparent)]
    Dockerfile(parse_dockerfile::Error),
    #[error("{} has no stage `{stage}`", file.display())]
    NoStage { file: PathBuf, stage: String },
    #[error("{}:{line}: expected `NAME: COMMAND`", file.display())]
    Procfile { file: PathBuf, line: usize },
    #[error(
        "app.toml would contain the secret in {0}, so it is not written\n  help: names, hosts, paths and a Dockerfile's text are copied; remove the secret from them, or change it"
    )]
    Secret(String),
}

impl Error {
    pub(super) fn in_file(self, file: &Path) -> Self {
        Self::InFile { file: file.to_owned(), why: Box::new(self) }
    }
}
