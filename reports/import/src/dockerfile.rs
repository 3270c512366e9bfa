//! What a Dockerfile says about a service: its files, variables, working directory and command.

use super::build::Build;
use super::draft::{Draft, Variables, shell};
use super::error::Error;
use super::files::{Files, normal};
use super::has;
use super::start_order::HealthCheck;
use super::steps::Shell;
use super::words::{self, Dialect, quote};
use parse_dockerfile::{
    Command, Dockerfile, Flag, HealthcheckArguments, HealthcheckInstruction, Instruction,
    JsonOrStringArray, RunInstruction, Source, UnescapedString,
};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// What a build usually creates as a directory. Anything else that does not exist yet is a file.
const BUILT_DIRECTORIES: [&str; 7] =
    ["dist", "build", "out", "bin", "lib", "node_modules", "standalone"];

/// Every base image has these.
const DIRECTORIES: &str = "/tmp /opt /etc /srv /home /root /mnt /var /var/tmp /usr/src /usr/local";

#[derive(Clone, Default)]
pub(super) struct Image {
    /// The published image on which it is based.
    pub(super) base: String,
    pub(super) files: Files,
    pub(super) env: Variables,
    pub(super) workdir: PathBuf,
    pub(super) entrypoint: Vec<String>,
    pub(super) command: Vec<String>,
    pub(super) user: Option<String>,
    pub(super) stop_signal: Option<String>,
    pub(super) health_check: HealthCheck,
    /// The values of `ARG`, and the words of `SHELL`.
    arguments: Variables,
    shell: Vec<String>,
}

impl Image {
    pub(super) fn published(name: &str) -> Self {
        Self { base: name.to_owned(), workdir: "/".into(), ..Self::default() }
    }

    /// What an instruction can refer to.
    fn variables(&self) -> Variables {
        let go = (self.product() == "golang").then(|| ("GOPATH".to_owned(), "/go".to_owned()));
        go.into_iter().chain(self.arguments.clone()).chain(self.env.clone()).collect()
    }

    fn words(&self, command: &Command<'_>) -> Vec<String> {
        match command {
            Command::Exec(words) => words.value.iter().map(|it| it.value.to_string()).collect(),
            Command::Shell(line) => {
                // A line that continues may be followed by comments.
                let lines = line.value.lines().filter(|it| !it.trim_start().starts_with('#'));
                let line = String::from_iter(
                    lines.map(|it| it.trim_end().strip_suffix('\\').unwrap_or(it)),
                );
                if self.shell.is_empty() {
                    shell(&line)
                } else {
                    [&self.shell[..], &[line]].concat()
                }
            }
            _ => Vec::new(),
        }
    }

    fn set_health_check(&mut self, instruction: &HealthcheckInstruction<'_>) {
        let command = match &instruction.arguments {
            HealthcheckArguments::Cmd { arguments, .. } => self.words(arguments),
            _ => Vec::new(),
        };
        let options = instruction.options.iter().filter_map(|option| {
            Some((option.name.value.to_string(), option.value.as_ref()?.value.to_string()))
        });
        self.health_check = HealthCheck { command, options: options.collect() };
    }

    /// What a later stage copies from a path. The build may have left it in the working directory.
    fn source(&self, path: &Path, build: &Build) -> Option<PathBuf> {
        self.files.find(path).or_else(|| self.files.directory(path)).or_else(|| {
            let rest = path.strip_prefix(&self.workdir).ok()?;
            let result = self.files.directory(&self.workdir)?.join(rest);
            let is_own = self.workdir != Path::new("/") || rest.starts_with("target");
            (is_own && build.moved(&result) != result).then_some(result)
        })
    }

    /// The name of its base, without the publisher and the tag.
    pub(super) fn product(&self) -> &str {
        let name = self.base.split('@').next().unwrap_or_default();
        name.rsplit('/').next().and_then(|it| it.split(':').next()).unwrap_or_default()
    }

    /// The program of a Python image whose tag has a minor version, such as `python3.8`.
    pub(super) fn python(&self) -> Option<String> {
        let (_, tag) = self.base.split('@').next()?.rsplit_once(':')?;
        let minor: u8 = tag.strip_prefix("3.")?.split(['.', '-']).next()?.parse().ok()?;
        (self.product() == "python").then(|| format!("python3.{minor}"))
    }
}

/// The `build` key of a service.
#[derive(Clone, PartialEq)]
pub(super) struct Request {
    pub(super) context: PathBuf,
    pub(super) file: PathBuf,
    pub(super) inline: Option<String>,
    pub(super) target: Option<String>,
    pub(super) arguments: Variables,
}

struct Reader<'a, 'text> {
    dockerfile: &'a Dockerfile<'text>,
    request: &'a Request,
    build: &'a mut Build,
    draft: &'a mut Draft,
    globals: Variables,
    /// The stages that have been read, by position.
    images: BTreeMap<usize, Image>,
}

/// Reads the target stage and those that it uses, and adds their commands to `build`.
pub(super) fn read(
    request: &Request,
    build: &mut Build,
    draft: &mut Draft,
) -> Result<Image, Error> {
    let text = request.inline.clone().map_or_else(|| super::read(&request.file), Ok)?;
    draft.files.push(request.file.clone());
    let text = super::heredocs::without_inputs(&text);

    let dockerfile = parse_dockerfile::parse(&text)
        .map_err(|why| Error::Dockerfile(why).in_file(&request.file))?;
    if dockerfile.parser_directives.escape.as_ref().is_some_and(|it| it.value.value != '\\') {
        draft.note(format!(
            "The `escape` directive of {} is not supported. Check its commands and variables.",
            draft.shown(&request.file)
        ));
    }
    let globals = Variables::new();
    let images = BTreeMap::new();
    let mut reader = Reader { dockerfile: &dockerfile, request, build, draft, globals, images };
    for argument in dockerfile.global_args() {
        let declared = reader.arguments(&argument.arguments.value, &reader.globals.clone());
        reader.globals.extend(declared);
    }
    let count = dockerfile.stages().len();
    let position = match &request.target {
        Some(name) => reader
            .position(name, count)
            .ok_or(Error::NoStage { file: request.file.clone(), stage: name.clone() })?,
        None => count.saturating_sub(1),
    };
    Ok(reader.stage(position))
}

impl Reader<'_, '_> {
    /// The position of a stage before `end`, by its name or number.
    fn position(&self, name: &str, end: usize) -> Option<usize> {
        let mut names = self.dockerfile.stages().take(end).map(|it| it.from.as_.as_ref());
        let named = names.position(|it| it.is_some_and(|it| it.1.value.eq_ignore_ascii_case(name)));
        named.or(name.parse().ok().filter(|it| *it < end))
    }

    /// The result of an expansion, or else nothing and a note.
    fn checked<T: Default>(&mut self, text: &str, expanded: Option<T>) -> T {
        expanded.unwrap_or_else(|| {
            let file = self.draft.shown(&self.request.file);
            self.draft
                .note(format!("`{text}` in {file} is left out, because Locklab cannot expand it."));
            T::default()
        })
    }

    /// A name or a path.
    fn expand(&mut self, text: &str, known: &Variables) -> String {
        let text = self.checked(text, words::expand(text, known, Dialect::Dockerfile));
        self.draft.references.resolve(&text)
    }

    fn arguments(&mut self, text: &str, known: &Variables) -> Variables {
        let words = self.checked(text, words::split(text, known, Dialect::Dockerfile));
        let declared = words.iter().map(|word| {
            let (name, default) =
                word.split_once('=').map_or((&**word, None), |it| (it.0, Some(it.1)));
            let value = self.request.arguments.get(name).map(String::as_str).or(default);
            let value = value.or(self.globals.get(name).or(known.get(name)).map(String::as_str));
            let value = value.filter(|it| !self.draft.references.resolve(it).is_empty());
            (name.to_owned(), value.unwrap_or_default().to_owned())
        });
        declared.collect()
    }

    /// The variables of `ENV A=1 B=2`, or of `ENV A 1`.
    fn assignments(&mut self, text: &str, known: &Variables) -> Variables {
        let words = match text.split_once(char::is_whitespace).filter(|it| !it.0.contains('=')) {
            Some((name, value)) => words::expand(value.trim(), known, Dialect::Dockerfile)
                .map(|value| vec![format!("{name}={value}")]),
            None => words::split(text, known, Dialect::Dockerfile),
        };
        let words = self.checked(text, words);
        let pairs = words.iter().filter_map(|it| it.split_once('='));
        pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }

    fn run(&mut self, image: &mut Image, run: &RunInstruction<'_>) {
        let is_shell =
            |it: &str| has("sh bash ash dash", it.rsplit(['/', ' ']).next().unwrap_or(it));
        let script = match (&image.words(&run.arguments)[..], &run.here_docs[..]) {
            ([.., reader], [document, ..]) => {
                let named = document.value.lines().next().and_then(|it| it.strip_prefix("#!"));
                let reader = Some(reader.trim()).filter(|it| !it.is_empty()).or(named);
                if let Some(reader) = reader.filter(|it| !is_shell(it) || it.contains('>')) {
                    return self.build.leave_out(&format!("{reader} <<EOF"), true);
                }
                document.value.replace("\\\n", "")
            }
            ([shell, .., flag, line], _) if is_shell(shell) && flag.ends_with('c') => line.clone(),
            (words, _) => Vec::from_iter(words.iter().map(|it| quote(it))).join(" "),
        };
        let variables = image.variables();
        Shell::new(self.build, &mut image.files, &image.workdir, variables).run(&script);
    }

    fn stage(&mut self, position: usize) -> Image {
        let dockerfile = self.dockerfile;
        let known = self.images.get(&position);
        let Some(stage) = dockerfile.stages().nth(position).filter(|_| known.is_none()) else {
            return known.cloned().unwrap_or_default();
        };
        let base = self.expand(&stage.from.image.value, &self.globals.clone());
        let parent = self.position(&base, position);
        let mut image = parent.map_or_else(|| Image::published(&base), |it| self.stage(it));
        let mut has_command = false;
        for instruction in stage.instructions {
            let variables = image.variables();
            match instruction {
                Instruction::Arg(it) => {
                    image.arguments.extend(self.arguments(&it.arguments.value, &variables))
                }
                Instruction::Env(it) => {
                    image.env.extend(self.assignments(&it.arguments.value, &variables))
                }
                Instruction::Workdir(it) => {
                    let directory = self.expand(&it.arguments.value, &variables);
                    image.workdir = normal(&image.workdir.join(directory));
                    image.files.made.push(image.workdir.clone());
                }
                Instruction::Volume(it) => {
                    let paths = match &it.arguments {
                        JsonOrStringArray::Json(paths) => &paths.value,
                        JsonOrStringArray::String(paths) => paths,
                    };
                    let paths = paths.iter().map(|it| self.expand(&it.value, &variables));
                    image.files.made.extend(paths.map(|it| normal(Path::new(&it))));
                }
                Instruction::User(it) => {
                    image.user = Some(self.expand(&it.arguments.value, &variables))
                }
                Instruction::Stopsignal(it) => {
                    image.stop_signal = Some(self.expand(&it.arguments.value, &variables))
                }
                Instruction::Shell(it) => {
                    image.shell = it.arguments.iter().map(|it| it.value.to_string()).collect()
                }
                Instruction::Copy(it) => {
                    self.copy(&mut image, &it.options, &it.src, &it.dest, &variables, position)
                }
                Instruction::Add(it) => {
                    self.copy(&mut image, &it.options, &it.src, &it.dest, &variables, position)
                }
                Instruction::Healthcheck(it) => image.set_health_check(it),
                Instruction::Run(it) => self.run(&mut image, it),
                Instruction::Cmd(it) => {
                    image.command = image.words(&it.arguments);
                    has_command = true;
                }
                Instruction::Entrypoint(it) => {
                    image.entrypoint = image.words(&it.arguments);
                    image.command.retain(|_| has_command);
                }
                _ => {}
            }
        }
        self.images.insert(position, image.clone());
        image
    }

    fn copy(
        &mut self,
        image: &mut Image,
        options: &[Flag<'_>],
        sources: &[Source<'_>],
        destination: &UnescapedString<'_>,
        variables: &Variables,
        position: usize,
    ) {
        let from =
            options.iter().find(|it| it.name.value == "from").and_then(|it| it.value.as_ref());
        let from = from.map(|it| self.expand(&it.value, variables));
        let from = match from.map(|it| self.position(&it, position)) {
            Some(Some(stage)) => Some(self.stage(stage)),
            Some(None) => return,
            None => None,
        };
        let written = self.expand(&destination.value, variables);
        let destination = normal(&image.workdir.join(&written));
        let is_into = written.ends_with('/')
            || destination == image.workdir
            || destination.ends_with("bin")
            || has(DIRECTORIES, &written)
            || image.files.made.contains(&destination);
        for source in sources {
            let Source::Path(source) = source else {
                self.draft.note(format!(
                    "{written} is missing, because a here-document creates it. Add it to `mounts`."
                ));
                continue;
            };
            let source = self.expand(&source.value, variables);
            let inside = normal(Path::new(&source));
            let outside = match &from {
                Some(stage) => stage.source(&inside, self.build),
                None => Some(normal(&self.request.context.join(format!("./{source}")))),
            };
            let Some(outside) = outside else {
                if destination.iter().any(|it| it == "bin") && self.build.path().is_none() {
                    self.draft.note(format!("`build` does not create {source}. If a worker runs it, add it to `build` and `path`."));
                }
                continue;
            };
            let is_built =
                BUILT_DIRECTORIES.iter().any(|it| outside.ends_with(it)) && !outside.exists();
            let is_directory = outside.is_dir() || source.ends_with('/') || is_built;
            match inside.file_name().filter(|_| is_into && !is_directory) {
                Some(name) => {
                    let matches = super::entries(outside.parent().unwrap_or(&outside));
                    let (start, end) =
                        name.to_str().and_then(|it| it.split_once('*')).unwrap_or(("\0", ""));
                    for (name, file) in
                        matches.iter().filter_map(|it| Some((it.file_name()?.to_str()?, it)))
                    {
                        if name.starts_with(start) && name.ends_with(end) {
                            image.files.add(&destination.join(name), file);
                        }
                    }
                    image.files.add(&destination.join(name), &outside);
                }
                None => image.files.add(&destination, &outside),
            }
            for (below, outside) in from.iter().flat_map(|it| it.files.below(&inside)) {
                image.files.add(&destination.join(below), &outside);
            }
        }
    }
}
