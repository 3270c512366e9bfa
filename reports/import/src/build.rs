//! The `build` script: the commands that install a project's dependencies and compile it.
//!
//! A Dockerfile's commands are written for a disposable machine, but this script runs on the user's.
//! It installs into `.locklab`, and a tool that writes next to the sources gets a copy of them there.

use super::draft::Variables;
use super::files::{Files, normal, relative};
use super::steps::Shell;
use super::tools::{Role, Writes};
use super::words::quote;
use locklab_text::visible::visible;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// What is run for a file if no Dockerfile says how.
pub(super) const MANIFESTS: [(&str, &str); 5] = [
    ("requirements.txt", "pip install -r requirements.txt"),
    ("pyproject.toml", "pip install ."),
    ("package.json", "npm install"),
    ("Gemfile", "bundle install"),
    ("go.mod", "go install ./..."),
];

const UV_LOCK: (&str, &str) = ("uv.lock", "uv sync --frozen --no-install-project");

#[derive(Clone, PartialEq)]
pub(super) struct Step {
    /// A directory of the checkout, in the build's context.
    pub(super) directory: PathBuf,
    pub(super) line: String,
    pub(super) program: &'static str,
    pub(super) role: Role,
    pub(super) writes: Writes,
}

#[derive(Clone, PartialEq)]
enum Line {
    Kept(Step),
    LeftOut { text: String, always_runs: bool },
}

/// The build of one image.
#[derive(Clone, Default)]
pub(super) struct Build {
    /// What its commands come from, for messages.
    source: String,
    /// The directory with the files that it can use.
    pub(super) context: PathBuf,
    /// It is a virtual environment if the image has Python, and its `bin` has the compiled programs.
    pub(super) prefix: PathBuf,
    pub(super) has_python: bool,
    /// The interpreter that is preferred to `python3`.
    pub(super) python: Option<String>,
    lines: Vec<Line>,
    /// The variables of the image that its commands do not get.
    pub(super) withheld: BTreeSet<String>,
    pub(super) skips_hooks: bool,
}

impl Build {
    pub(super) fn new(root: &Path, name: &str, context: &Path, source: String) -> Self {
        let name = name.replace(|it: char| !it.is_ascii_alphanumeric() && it != '_', "-");
        let prefix = root.join(".locklab").join(name);
        let context = context.to_owned();
        Self { prefix, context, source, ..Self::default() }
    }

    fn steps(&self) -> impl Iterator<Item = &Step> {
        self.lines.iter().filter_map(|it| if let Line::Kept(step) = it { Some(step) } else { None })
    }

    fn has(&self, roles: &[Role]) -> bool {
        self.steps().any(|it| roles.contains(&it.role))
    }

    fn writes(&self) -> Writes {
        self.steps().map(|it| it.writes).max().unwrap_or_default()
    }

    /// The directory that its programs need in `PATH`, if any.
    pub(super) fn path(&self) -> Option<PathBuf> {
        (self.has_python || self.has(&[Role::Programs, Role::Go])).then(|| self.prefix.join("bin"))
    }

    /// What makes `uv run` in a directory use the installed packages. uv takes a relative path from
    /// the root of its project.
    pub(super) fn variables(&self, directory: &Path) -> Variables {
        if self.steps().all(|it| it.program != "uv") {
            return Variables::new();
        }
        let parents = directory.ancestors().take_while(|it| it.starts_with(&self.context));
        let with = |name| parents.clone().find(|it| it.join(name).is_file());
        let project = with(UV_LOCK.0).or(with("pyproject.toml")).unwrap_or(directory);
        let prefix = relative(&self.moved(project), &self.prefix);
        [("UV_PROJECT_ENVIRONMENT".into(), prefix), ("UV_NO_SYNC".into(), "1".into())].into()
    }

    /// Where a worker finds a path of the checkout: in the copy, if that has the build's results.
    pub(super) fn moved(&self, path: &Path) -> PathBuf {
        match path.strip_prefix(&self.context) {
            Ok(rest) if self.writes() == Writes::Results && !path.starts_with(&self.prefix) => {
                normal(&self.prefix.with_extension("src").join(rest))
            }
            _ => path.to_owned(),
        }
    }

    pub(super) fn push(&mut self, step: Step) {
        self.has_python |= matches!(step.role, Role::Pip | Role::Python);
        if self.steps().all(|it| *it != step) {
            self.lines.push(Line::Kept(step));
        }
    }

    pub(super) fn leave_out(&mut self, text: &str, always_runs: bool) {
        let line = Line::LeftOut { text: text.to_owned(), always_runs };
        if !self.lines.contains(&line) {
            self.lines.push(line);
        }
    }

    fn run_in(&mut self, directory: &Path, script: &str) {
        let mut files = Files::default();
        files.add(&self.context, &self.context);
        Shell::new(self, &mut files, directory, Variables::new()).run(script);
    }

    /// Adds the usual commands for the manifests in a directory.
    pub(super) fn add_manifests(&mut self, directory: &Path) {
        for (file, script) in MANIFESTS.iter().filter(|(file, _)| directory.join(file).is_file()) {
            if *file == "package.json" {
                self.add_package(directory, script);
            } else if *file != "pyproject.toml" || !directory.join("requirements.txt").is_file() {
                self.run_in(directory, script);
            }
        }
    }

    /// Builds a package of Node.js as Heroku does, with the package manager of its lock file.
    fn add_package(&mut self, directory: &Path, default: &str) {
        let locks = [("pnpm-lock.yaml", "pnpm install"), ("yarn.lock", "yarn install")];
        let install =
            locks.iter().find(|it| directory.join(it.0).is_file()).map_or(default, |it| it.1);
        let text = super::read(&directory.join("package.json")).unwrap_or_default();
        let package: serde_json::Value = serde_json::from_str(&text).unwrap_or_default();
        let own = Some("heroku-postbuild").filter(|it| package["scripts"][it].is_string());
        let run = "npm run --if-present";
        let build = own.unwrap_or("build");
        self.run_in(directory, &format!("{run} heroku-prebuild && {install} && {run} {build}"));
    }

    /// Installs Python's packages if the commands that did so were left out, unless they had a
    /// condition. Returns the file that lists them, the nearest one from `directory` up to `root`.
    pub(super) fn complete(&mut self, directory: &Path, root: &Path) -> Option<PathBuf> {
        (self.has_python && !self.has(&[Role::Pip, Role::Python])).then_some(())?;
        let directories =
            directory.ancestors().take_while(|it| *it == directory || it.starts_with(root));
        let mut files = directories.flat_map(|it| [(it, UV_LOCK), (it, MANIFESTS[0])]);
        let (directory, (name, script)) = files.find(|(at, it)| at.join(it.0).is_file())?;
        let is_conditional = |line: &Line| matches!(line, Line::LeftOut { text, always_runs: false } if text.contains(name) || text.contains("uv sync"));
        (!self.lines.iter().any(is_conditional)).then_some(())?;
        if !directory.starts_with(&self.context) {
            (self.steps().count() == 0).then_some(())?;
            self.context = directory.to_owned();
        }
        self.run_in(directory, script);
        Some(directory.join(name))
    }

    pub(super) fn notes(&self) -> Vec<String> {
        let programs = BTreeSet::from_iter(self.lines.iter().filter_map(|line| match line {
            Line::LeftOut { text, .. } => {
                let program = text.split_whitespace().find(|it| !it.contains('='))?;
                let is_also_kept = self.steps().any(|it| it.program == program);
                if is_also_kept { text.lines().next() } else { Some(program) }
            }
            Line::Kept(_) => None,
        }));
        let source = &self.source;
        let programs = Vec::from_iter(programs).join("`, `");
        let withheld = Vec::from_iter(self.withheld.iter().cloned()).join(", ");
        let notes = [
            (!programs.is_empty()).then(|| format!(
                "`build` leaves out the commands of {source} that run `{programs}`. Review its comments, and put any migration into `setup`."
            )),
            (!withheld.is_empty()).then(|| format!("`build` runs the commands of {source} without {withheld}.")),
            self.skips_hooks.then(|| format!(
                "`build` runs no install scripts for {source}, because the project may have its own. Add `npm rebuild NAME` for a native package."
            )),
        ];
        notes.into_iter().flatten().collect()
    }

    /// The lines that prepare the prefix and the copy.
    fn preamble(&self, root: &Path) -> Vec<String> {
        let prefix = relative(root, &self.prefix);
        let mut lines = vec![format!("prefix=$PWD/{prefix}; PATH=$prefix/bin:$PATH")];
        if self.has_python {
            let python = if self.python.is_some() { "$python" } else { "python3" };
            let own = self.python.iter();
            lines.extend(
                own.map(|it| format!("python={it}; $python -V > /dev/null 2>&1 || python=python3")),
            );
            lines.push(format!(r#"test -e "$prefix/bin/pip" || {python} -m venv "$prefix""#));
            lines
                .push(r#"export VIRTUAL_ENV="$prefix" PIP_DISABLE_PIP_VERSION_CHECK=1"#.to_owned());
        }
        // Images get these programs in ways that are left out.
        let npm = r#"npm install --global --prefix "$prefix""#;
        for (tool, install) in
            [("uv", "pip install"), ("poetry", "pip install"), ("pnpm", npm), ("yarn", npm)]
        {
            let first = self.steps().find(|it| it.line.contains(tool));
            if first.is_some_and(|it| it.program == tool) {
                lines.push(format!("command -v {tool} > /dev/null || {install} {tool}"));
            }
        }
        if self.has(&[Role::NodePackages, Role::NodeCompiler]) {
            lines.push(
                "echo '{}' > .locklab/package.json # Hides the checkout's package from npm."
                    .to_owned(),
            );
            lines.push("PATH=node_modules/.bin:$prefix.src/node_modules/.bin:$PATH".to_owned());
        }
        if self.writes() > Writes::Nothing {
            let (kept, excluded) = match self.has(&[Role::Incremental]) {
                true => (" ! -name target", " --exclude=./target"),
                false => ("", ""),
            };
            lines.extend([
                "# The commands run in a fresh copy of the sources, without `.env`.".to_owned(),
                format!(r#"sources=$PWD/{}; mkdir -p "$prefix.src""#, quote(&relative(root, &self.context))),
                format!(r#"find "$prefix.src" -mindepth 1 -maxdepth 1 ! -name node_modules{kept} -exec rm -rf {{}} +"#),
                format!(
                    r#"tar -C "$sources" --exclude=.locklab --exclude=.git --exclude='.env*' --exclude=.venv --exclude=node_modules{excluded} -cf - . | tar -C "$prefix.src" -xf -"#
                ),
                r#"cd "$prefix.src""#.to_owned(),
            ]);
        }
        lines
    }

    fn is_needed(&self) -> bool {
        self.has_python || self.steps().next().is_some()
    }

    fn script(&self, root: &Path) -> String {
        let mut lines = if self.is_needed() { self.preamble(root) } else { Vec::new() };
        let mut current = if self.writes() > Writes::Nothing { &self.context } else { root };
        for line in &self.lines {
            match line {
                Line::LeftOut { text, .. } => {
                    lines.extend(text.lines().map(|it| format!("# Left out: {}", visible(it))));
                }
                Line::Kept(Step { directory, line, .. }) => {
                    if current != directory {
                        lines.push(format!("cd ./{}", quote(&relative(current, directory))));
                    }
                    lines.push(line.clone());
                    current = directory;
                }
            }
        }
        if self.writes() == Writes::Results {
            lines.push(r#"for file in "$sources"/.env*; do [ ! -e "$file" ] || ln -sf "$file" "$prefix.src"; done"#.to_owned());
        }
        match self.is_needed() {
            true => format!("(\n  {}\n)\n", lines.join("\n  ")),
            false => lines.into_iter().map(|it| it + "\n").collect(),
        }
    }
}

/// The script of all builds, unless they have nothing to do or to review.
pub(super) fn script(builds: &[Build], root: &Path) -> Option<String> {
    let script = String::from_iter(builds.iter().map(|it| it.script(root)));
    let ignore = "mkdir -p .locklab; echo '*' > .locklab/.gitignore\n";
    let ignore = if builds.iter().any(Build::is_needed) { ignore } else { "" };
    (!script.is_empty()).then(|| format!("set -e\n{ignore}{script}"))
}
