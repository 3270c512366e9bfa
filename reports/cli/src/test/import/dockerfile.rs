//! What a Dockerfile says about a service: its files, variables, working directory and command.

use super::build::Build;
use super::draft::{Variables, shell};
use super::files::{Files, normal};
use parse_dockerfile::{Command, Dockerfile, Flag, Instruction, Source, UnescapedString};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// What a build usually creates as a directory. Anything else that does not exist yet is a file.
const BUILT_DIRECTORIES: [&str; 7] =
    ["dist", "build", "out", "bin", "lib", "node_modules", "standalone"];

#[derive(Clone, Default)]
pub(super) struct Image {
    /// The published image on which it is based.
    pub(super) base: String,
    pub(super) files: Files,
    pub(super) env: Variables,
    pub(super) workdir: PathBuf,
    pub(super) entrypoint: Vec<String>,
    pub(super) command: Vec<String>,
}

impl Image {
    pub(super) fn published(name: &str) -> Self {
        Self { base: name.to_owned(), workdir: "/".into(), ..Self::default() }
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
    globals: Variables,
    /// The stages that have been read, by position.
    images: BTreeMap<usize, Image>,
}

/// Reads the target stage and those that it uses, and adds their commands to `build`.
pub(super) fn read(request: &Request, build: &mut Build) -> Result<Image, String> {
    let text = request.inline.clone().map_or_else(|| super::read(&request.file), Ok)?;
    let shown = request.file.display();
    let dockerfile = parse_dockerfile::parse(&text).map_err(|why| format!("{shown}: {why}"))?;
    let (globals, images) = Default::default();
    let mut reader = Reader { dockerfile: &dockerfile, request, build, globals, images };
    for argument in dockerfile.global_args() {
        reader.globals.extend(reader.arguments(&argument.arguments.value, &reader.globals));
    }
    let count = dockerfile.stages().len();
    let position = match &request.target {
        Some(name) => {
            reader.position(name, count).ok_or(format!("{shown} has no stage `{name}`"))?
        }
        None => count.saturating_sub(1),
    };
    Ok(reader.stage(position))
}

/// Replaces `$NAME`, `${NAME}` and `${NAME:-DEFAULT}`. Unknown names stay as they are.
pub(super) fn expand(text: &str, variables: &Variables) -> String {
    let mut parts = text.split('$');
    let mut expanded = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let end =
            part.find(|it: char| !it.is_ascii_alphanumeric() && it != '_').unwrap_or(part.len());
        let braced = part.strip_prefix('{').and_then(|it| it.split_once('}'));
        let (name, rest) = braced.unwrap_or(part.split_at(end));
        let (name, default) =
            name.split_once(":-").map_or((name, None), |(name, it)| (name, Some(it)));
        let value = variables
            .get(name)
            .map(String::as_str)
            .filter(|it| !it.is_empty() || default.is_none());
        expanded +=
            &value.or(default).map_or_else(|| format!("${part}"), |it| format!("{it}{rest}"));
    }
    expanded
}

fn words(command: &Command<'_>) -> Vec<String> {
    match command {
        Command::Exec(words) => words.value.iter().map(|it| it.value.to_string()).collect(),
        Command::Shell(line) => {
            // A line that continues may be followed by comments.
            let lines = line.value.lines().map(str::trim).filter(|it| !it.starts_with('#'));
            shell(
                &Vec::from_iter(lines.map(|it| it.strip_suffix('\\').unwrap_or(it).trim()))
                    .join(" "),
            )
        }
        _ => Vec::new(),
    }
}

impl Reader<'_, '_> {
    /// The position of a stage before `end`, by its name or number.
    fn position(&self, name: &str, end: usize) -> Option<usize> {
        let mut names = self.dockerfile.stages().take(end).map(|it| it.from.as_.as_ref());
        let named = names.position(|it| it.is_some_and(|it| it.1.value.eq_ignore_ascii_case(name)));
        named.or(name.parse().ok().filter(|it| *it < end))
    }

    fn arguments(&self, text: &str, known: &Variables) -> Variables {
        let declared = shlex::split(text).unwrap_or_default().into_iter().map(|word| {
            let (name, default) =
                word.split_once('=').map_or((&*word, None), |(name, it)| (name, Some(it)));
            let value =
                self.request.arguments.get(name).cloned().or(default.map(|it| expand(it, known)));
            (name.to_owned(), value.or(self.globals.get(name).cloned()).unwrap_or_default())
        });
        declared.collect()
    }

    fn stage(&mut self, position: usize) -> Image {
        let (dockerfile, known) = (self.dockerfile, self.images.get(&position));
        let Some(stage) = dockerfile.stages().nth(position).filter(|_| known.is_none()) else {
            return known.cloned().unwrap_or_default();
        };
        let base = expand(&stage.from.image.value, &self.globals);
        let parent = self.position(&base, position);
        let mut image = parent.map_or_else(|| Image::published(&base), |it| self.stage(it));
        let (mut variables, mut has_command) = (image.env.clone(), false);
        for instruction in stage.instructions {
            match instruction {
                Instruction::Arg(it) => {
                    variables.extend(self.arguments(&it.arguments.value, &variables))
                }
                Instruction::Env(it) => {
                    image.env.extend(assignments(&it.arguments.value, &variables));
                    variables.extend(image.env.clone());
                }
                Instruction::Workdir(it) => {
                    let directory = expand(it.arguments.value.trim_matches('"'), &variables);
                    image.workdir = normal(&image.workdir.join(directory));
                }
                Instruction::Copy(it) => {
                    self.copy(&mut image, (&it.options, &it.src, &it.dest), &variables, position)
                }
                Instruction::Add(it) => {
                    self.copy(&mut image, (&it.options, &it.src, &it.dest), &variables, position)
                }
                Instruction::Run(it) => {
                    let line = match (&words(&it.arguments)[..], &it.here_docs[..]) {
                        (_, [script, ..]) => script.value.replace("\\\n", " "),
                        ([.., flag, line], _) if flag == "-c" => line.clone(),
                        (words, _) => {
                            Vec::from_iter(words.iter().map(|it| super::build::quote(it))).join(" ")
                        }
                    };
                    let place = (&*image.workdir, &*self.request.context);
                    self.build.add_line(&expand(&line, &variables), &mut image.files, place);
                }
                Instruction::Cmd(it) => (image.command, has_command) = (words(&it.arguments), true),
                Instruction::Entrypoint(it) => {
                    image.entrypoint = words(&it.arguments);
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
        (options, sources, destination): (&[Flag<'_>], &[Source<'_>], &UnescapedString<'_>),
        variables: &Variables,
        position: usize,
    ) {
        let from =
            options.iter().find(|it| it.name.value == "from").and_then(|it| it.value.as_ref());
        let from = match from.map(|it| self.position(&expand(&it.value, variables), position)) {
            Some(Some(stage)) => Some(self.stage(stage).files),
            Some(None) => return,
            None => None,
        };
        let written = expand(&destination.value, variables);
        let destination = normal(&image.workdir.join(&written));
        let is_into =
            written.ends_with('/') || destination == image.workdir || destination.ends_with("bin");
        for source in sources {
            let Source::Path(source) = source else { continue };
            let source = expand(&source.value, variables);
            let inside = normal(Path::new(&source));
            let outside = match &from {
                Some(files) => files.find(&inside).or_else(|| files.directory(&inside)),
                None => Some(normal(&self.request.context.join(format!("./{source}")))),
            };
            let Some(outside) = outside else { continue };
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
            for (below, outside) in from.iter().flat_map(|files| files.below(&inside)) {
                image.files.add(&destination.join(below), &outside);
            }
        }
    }
}

/// The variables of `ENV A=1 B=2`, or of `ENV A 1`.
fn assignments(text: &str, known: &Variables) -> Variables {
    let words = shlex::split(text).unwrap_or_default();
    let pairs = match &words[..] {
        [name, value @ ..] if !name.contains('=') => vec![(name.clone(), value.join(" "))],
        _ => words
            .iter()
            .filter_map(|it| it.split_once('='))
            .map(|(a, b)| (a.to_owned(), b.to_owned()))
            .collect(),
    };
    pairs.into_iter().map(|(name, value)| (name, expand(&value, known))).collect()
}
