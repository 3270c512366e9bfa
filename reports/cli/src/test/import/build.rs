//! The `build` script: the commands that install a project's dependencies and compile it.
//!
//! A Dockerfile's commands are written for a disposable machine. Only those of known package managers
//! and compilers are kept, and what they would install for all users goes to a directory in `.locklab`.

use super::files::{Files, Place, normal, relative};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The programs that are kept, each with the subcommands for which it is. An empty list admits all.
const TOOLS: [(&str, &[&str]); 20] = [
    ("pip", &["install"]),
    ("poetry", &["install", "export"]),
    ("pipenv", &["install", "sync"]),
    ("uv", &["sync", "pip"]),
    ("npm", &["ci", "install", "i", "run"]),
    ("npx", &[]),
    ("yarn", &["", "install", "build", "run"]),
    ("pnpm", &["install", "i", "build", "run"]),
    ("tsc", &[]),
    ("go", &["build", "install", "mod", "generate"]),
    ("cargo", &["build"]),
    ("mvn", &[]),
    ("./mvnw", &[]),
    ("gradle", &[]),
    ("./gradlew", &[]),
    ("javac", &[]),
    ("bundle", &["install"]),
    ("composer", &["install"]),
    ("make", &["", "build", "all"]),
    ("mkdir", &[]),
];

/// Options that install outside the virtual environment, or that would remove the development
/// dependencies from the checkout.
const DROPPED: [&str; 8] = [
    "--user",
    "--system",
    "--break-system-packages",
    "--no-cache-dir",
    "--omit=dev",
    "--only=production",
    "--production",
    "--prod",
];

/// What is run for a file if no Dockerfile says how.
const MANIFESTS: [(&str, &str); 5] = [
    ("requirements.txt", "pip install -r requirements.txt"),
    ("pyproject.toml", "pip install ."),
    ("package.json", "npm install --no-save && npm run build --if-present"),
    ("Gemfile", "bundle install"),
    ("go.mod", "go build -o \"$prefix/bin/\" ./..."),
];

const UV_LOCK: (&str, &str) =
    ("uv.lock", r#"UV_PROJECT_ENVIRONMENT="$prefix" uv sync --frozen --no-install-project"#);

/// The build of one image.
#[derive(Clone, Default)]
pub(super) struct Build {
    /// It is a virtual environment if the image has Python, and its `bin` has the compiled programs.
    pub(super) prefix: PathBuf,
    pub(super) has_python: bool,
    /// The interpreter that is preferred to `python3`.
    pub(super) python: Option<String>,
    /// Lines for the shell, each with its directory.
    steps: Vec<(PathBuf, String)>,
    /// The programs of the commands that were left out.
    pub(super) skipped: BTreeSet<String>,
}

pub(super) fn quote(word: &str) -> String {
    let is_plain = |it: char| it.is_ascii_alphanumeric() || "-_./=:,@+*".contains(it);
    match !word.is_empty() && word.chars().all(is_plain) {
        true => word.to_owned(),
        false => format!("'{}'", word.replace('\'', r"'\''")),
    }
}

/// A variable before a command, unless it describes the container's platform or directories.
fn assignment(word: &str) -> Option<String> {
    let (name, value) = word.split_once('=')?;
    let is_name = name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
    let is_local = !["GOOS", "GOARCH"].contains(&name) && !value.starts_with('/');
    (is_name && is_local).then(|| format!("{name}={}", quote(value)))
}

impl Build {
    pub(super) fn new(root: &Path, name: &str) -> Self {
        let name = name.replace(|it: char| !it.is_ascii_alphanumeric(), "-");
        Self { prefix: root.join(".locklab").join(name), ..Self::default() }
    }

    /// The directory that its programs need in `PATH`, if any.
    pub(super) fn path(&self) -> Option<PathBuf> {
        let installs = |line: &str| line.contains("$prefix/bin/\"") || line.contains("=\"$prefix");
        (self.has_python || self.steps.iter().any(|it| installs(&it.1)))
            .then(|| self.prefix.join("bin"))
    }

    fn push(&mut self, directory: &Path, line: String) {
        let step = (directory.to_owned(), line);
        if !self.steps.contains(&step) {
            self.steps.push(step);
        }
    }

    /// Adds the usual commands for the manifests in a directory.
    pub(super) fn add_manifests(&mut self, directory: &Path) {
        for (file, line) in MANIFESTS.iter().filter(|(file, _)| directory.join(file).is_file()) {
            let is_second =
                *file == "pyproject.toml" && directory.join("requirements.txt").is_file();
            if !is_second {
                self.has_python |= line.starts_with("pip");
                self.push(directory, (*line).to_owned());
            }
        }
    }

    /// Installs Python's packages if the commands that did so were left out. Returns the file that
    /// lists them, which is the nearest one from `directory` up to `root`.
    pub(super) fn complete(&mut self, directory: &Path, root: &Path) -> Option<PathBuf> {
        let installers = ["pip install", "pip sync", "poetry install", "pipenv ", "uv sync"];
        let is_installed =
            self.steps.iter().any(|step| installers.iter().any(|it| step.1.contains(it)));
        (self.has_python && !is_installed).then_some(())?;
        let directories =
            directory.ancestors().take_while(|it| *it == directory || it.starts_with(root));
        let mut files = directories
            .flat_map(|it| [UV_LOCK, MANIFESTS[0]].map(|(name, line)| (it.join(name), line)));
        let (file, line) = files.find(|it| it.0.is_file())?;
        self.push(file.parent()?, line.to_owned());
        Some(file)
    }

    /// Adds what can be kept of a `RUN` line. `context` stands for a directory that is not copied.
    pub(super) fn add_line(
        &mut self,
        line: &str,
        files: &mut Files,
        (inside, context): (&Path, &Path),
    ) {
        let mut inside = inside.to_owned();
        for command in line.split("&&").flat_map(|it| it.split([';', '\n'])) {
            let words = shlex::split(command).unwrap_or_else(|| vec![command.trim().to_owned()]);
            let start = words.iter().take_while(|it| it.contains('=')).count();
            let (variables, words) = words.split_at(start);
            let is_compound =
                words.iter().any(|it| it.starts_with(['|', '>', '<']) || it.contains("$("));
            match words {
                [] => {}
                [set, ..] if set == "set" => {}
                [cd, to] if cd == "cd" => inside = normal(&inside.join(to)),
                [program, ..] => {
                    let outside = files.directory(&inside).unwrap_or(context.to_owned());
                    let mut outputs = Vec::new();
                    let place = Place { files, inside: &inside, outside };
                    let kept = (!is_compound).then(|| self.translate(words, &place, &mut outputs));
                    match kept.flatten() {
                        Some(words) if words.is_empty() => {}
                        Some(words) => {
                            let variables = variables.iter().filter_map(|it| assignment(it));
                            self.push(
                                &place.outside,
                                Vec::from_iter(variables.chain(words)).join(" "),
                            );
                        }
                        None => {
                            let is_tool =
                                TOOLS.iter().any(|it| it.0 == program && !it.1.is_empty());
                            self.skipped.insert(
                                words[..words.len().min(1 + usize::from(is_tool))].join(" "),
                            );
                        }
                    }
                    outputs.iter().for_each(|(inside, outside)| files.add(inside, outside));
                }
            }
        }
    }

    /// The quoted words of a command that is kept. There are none if it is not needed here.
    fn translate(
        &mut self,
        words: &[String],
        place: &Place<'_>,
        outputs: &mut Vec<(PathBuf, PathBuf)>,
    ) -> Option<Vec<String>> {
        let mut words =
            Vec::from_iter(words.iter().map(String::as_str).filter(|it| !DROPPED.contains(it)));
        if let ["python" | "python3", "-m", "pip", ..] = words[..] {
            words.drain(..2);
        }
        let program = Some(*words.first()?).filter(|it| it.starts_with("./"));
        let program = program.unwrap_or(words[0].rsplit('/').next()?).trim_end_matches('3');
        let operands = Vec::from_iter(words[1..].iter().copied().filter(|it| !it.starts_with('-')));
        let subcommand = operands.first().copied().unwrap_or_default();
        let (_, subcommands) = TOOLS.iter().find(|(name, _)| *name == program)?;
        (subcommands.is_empty() || subcommands.contains(&subcommand)).then_some(())?;
        self.has_python |= ["pip", "poetry", "pipenv", "uv"].contains(&program);
        let is_global = words.iter().any(|it| ["-g", "--global"].contains(it));
        let mut kept = match (program, subcommand) {
            ("pip", _)
                if operands[1..].iter().all(|it| ["pip", "setuptools", "wheel"].contains(it)) =>
            {
                return Some(Vec::new());
            }
            ("go", "mod") if operands.get(1) != Some(&"download") => return None,
            ("uv", _) => vec![r#"UV_PROJECT_ENVIRONMENT="$prefix""#.to_owned()],
            ("go", "install") => vec![r#"GOBIN="$prefix/bin""#.to_owned()],
            ("npm", _) if is_global => vec![r#"npm_config_prefix="$prefix""#.to_owned()],
            _ if is_global => return None,
            _ => Vec::new(),
        };
        kept.push(program.to_owned());
        let mut rest = words[1..].iter();
        while let Some(word) = rest.next() {
            match (program, *word) {
                // It follows the lock file too, but keeps what is already installed.
                ("npm", "ci" | "install" | "i") if !is_global => {
                    kept.push("install --no-save".to_owned())
                }
                ("go", "-o") => {
                    let output = *rest.next()?;
                    let inside = normal(&place.inside.join(output));
                    let name = if output.ends_with(['/', '.']) {
                        ""
                    } else {
                        inside.file_name()?.to_str()?
                    };
                    kept.push(format!(
                        "-o \"$prefix\"/bin/{}",
                        if name.is_empty() { String::new() } else { quote(name) }
                    ));
                    outputs.push((inside.clone(), normal(&self.prefix.join("bin").join(name))));
                }
                _ => {
                    let word = place.word(word);
                    (!word.starts_with('/') && !word.contains("=/")).then_some(())?;
                    kept.push(quote(&word));
                }
            }
        }
        if program == "mkdir" && !words.contains(&"-p") {
            kept.insert(1, "-p".to_owned());
        }
        Some(kept)
    }
}

/// The script of all builds, unless they have nothing to do.
pub(super) fn script(builds: &[Build], root: &Path) -> Option<String> {
    let mut script = String::new();
    for build in builds.iter().filter(|it| it.has_python || !it.steps.is_empty()) {
        script += "(\n";
        if build.path().is_some() || build.steps.iter().any(|it| it.1.contains("$prefix")) {
            script += &format!(
                "  prefix=$PWD/{}; PATH=$prefix/bin:$PATH\n",
                relative(root, &build.prefix)
            );
        }
        if build.has_python {
            let mut python = "python3";
            if let Some(own) = &build.python {
                script +=
                    &format!("  python={own}; $python -V > /dev/null 2>&1 || python=python3\n");
                python = "$python";
            }
            script += &format!("  test -e \"$prefix/bin/pip\" || {python} -m venv \"$prefix\"\n");
            script += "  export VIRTUAL_ENV=\"$prefix\" PIP_DISABLE_PIP_VERSION_CHECK=1\n";
        }
        // Dockerfiles usually copy this program from its own image.
        if build.steps.iter().any(|it| it.1.contains("$prefix\" uv ")) {
            script += "  command -v uv > /dev/null || pip install uv\n";
        }
        let mut current = root;
        for (directory, line) in &build.steps {
            if current != directory {
                script += &format!("  cd ./{}\n", quote(&relative(current, directory)));
            }
            // `set -e` ignores a failure before `&&`.
            script.extend(line.split(" && ").map(|command| format!("  {command}\n")));
            current = directory;
        }
        script += ")\n";
    }
    let ignore = "mkdir -p .locklab; echo '*' > .locklab/.gitignore\n";
    let ignore = if script.contains("$prefix") { ignore } else { "" };
    (!script.is_empty()).then(|| format!("set -e\n{ignore}{script}"))
}
