//! A copy of a shipped adapter, as a project with its own name, a test and a `.gitignore`.

use super::ADAPTERS;
use crate::ConfigError;
use crate::adapter::ADAPTER_FILE;
use crate::shipped::{recipe, recipe_text};
use std::collections::BTreeMap;
use std::path::Path;

/// The text that precedes the library's name in the source of an adapter, in each language.
const BEFORE_LIBRARY_NAME: [&str; 6] =
    ["    name, version", "about: { name:", "Name: ", "new About(", "About.of(", "serve::<"];

const JUNIT: &str = "    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter</artifactId>
      <version>5.11.4</version>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <properties>
    <maven.compiler.source>17</maven.compiler.source>
    <maven.compiler.target>17</maven.compiler.target>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
  </properties>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId>
        <version>3.5.2</version>
      </plugin>
    </plugins>
  </build>";

/// Copies a shipped adapter into a new directory, as a project with the directory's name.
/// `server` replaces its servers. Returns the command that runs the project's test.
///
/// # Errors
///
/// If there is no such adapter or server configuration, the directory exists, or it cannot be written.
pub fn new_project(
    template: &str,
    server: Option<&str>,
    directory: &Path,
) -> Result<&'static str, ConfigError> {
    let known = ADAPTERS.iter().find(|(known, _)| *known == template);

    let (_, files) = known.ok_or_else(|| ConfigError::UnknownAdapter(template.to_owned()))?;
    if directory.exists() {
        return Err(ConfigError::DirectoryExists(directory.to_owned()));
    }
    let mut files: BTreeMap<&str, String> =
        files.iter().map(|(file, text)| (*file, (*text).to_owned())).collect();
    let mut listed = server.map(str::to_owned);
    if let Some(server) = server {
        recipe(server)?;
        if recipe_text(server).is_err() {
            listed = Some(relative_to(directory, Path::new(server)));
        }
    }
    let own = directory.file_name().unwrap_or_default().to_string_lossy();
    let description = description(&files[ADAPTER_FILE], template, &own, listed.as_deref());
    files.insert(ADAPTER_FILE, description);
    let test = make_project(&mut files, template, &identifier(&own));
    let written = files.iter().try_for_each(|(file, text)| {
        let path = directory.join(file);
        std::fs::create_dir_all(path.parent().unwrap_or(directory))?;
        std::fs::write(path, text)
    });
    written.map(|()| test).map_err(|why| {
        let _best_effort = std::fs::remove_dir_all(directory);
        ConfigError::Unwritable { directory: directory.to_owned(), why }
    })
}

/// The path of a file as seen from a new directory.
fn relative_to(directory: &Path, file: &Path) -> String {
    let is_plain = |part: std::path::Component<'_>| matches!(part, std::path::Component::Normal(_));
    let path = match directory.components().all(is_plain) {
        true => Path::new(&"../".repeat(directory.components().count())).join(file),
        false => std::path::absolute(file).unwrap_or_else(|_| file.to_owned()),
    };
    path.display().to_string()
}

/// A name that every build tool accepts.
fn identifier(name: &str) -> String {
    let name = name.to_lowercase().replace(|it: char| !it.is_ascii_alphanumeric(), "-");
    match name.starts_with(|it: char| it.is_ascii_alphabetic()) {
        true => name,
        false => format!("lock-{name}"),
    }
}

/// Renames the library and the package, and adds a test. Returns the command that runs the test.
fn make_project(files: &mut BTreeMap<&str, String>, template: &str, name: &str) -> &'static str {
    for (_, text) in files.iter_mut().filter(|(file, _)| !file.starts_with("kit/")) {
        *text = text.replace(&format!("{template}-adapter"), &format!("{name}-adapter"));
        rename_library(text, name);
    }
    let (command, file, test, ignored) = if files.contains_key("adapter.py") {
        let test = locklab_kits::PYTHON_TEST;
        ("python3 -m unittest", "test_lock.py", test, "__pycache__/\n.venv/")
    } else if files.contains_key("adapter.js") {
        let package = serde_json::json!({
            "name": format!("{name}-adapter"), "private": true, "scripts": { "test": "node --test" }
        });
        files.insert("package.json", format!("{package:#}\n"));
        let test = locklab_kits::NODE_TEST;
        ("npm test", "lock.test.js", test, "node_modules/")
    } else if files.contains_key("go.mod") {
        let test = locklab_kits::GO_TEST;
        ("go test", "main_test.go", test, "/adapter")
    } else if let Some(pom) = files.get_mut("pom.xml") {
        *pom = pom.replace("  </dependencies>", JUNIT);
        let test = locklab_kits::JAVA_TEST;
        ("mvn test", "src/test/java/LockTest.java", test, "/java.args\n/target/")
    } else {
        for (shipped, manifest) in
            [("package.toml", "Cargo.toml"), ("kit/package.toml", "kit/Cargo.toml")]
        {
            let package = files.remove(shipped).unwrap_or_default();
            files.insert(manifest, package);
        }
        let description = files.entry(ADAPTER_FILE).or_default();
        let shipped_build = description.find("# `package.toml`").zip(description.find("probe ="));
        if let Some((start, end)) = shipped_build {
            let build =
                r#"build = ["cargo", "build", "--release", "--quiet", "--target-dir", "target"]"#;
            description.replace_range(start..end, &format!("{build}\n"));
        }
        ("cargo test", "tests/lock.rs", locklab_kits::RUST_TEST, "/target/")
    };
    files.insert(file, test.to_owned());
    let findings = "# The other findings are regression tests.\n/findings/not-bugs/";
    files.insert(".gitignore", format!("{ignored}\n{findings}\n"));
    command
}

/// Replaces the name that an adapter's source reports in `ready`.
fn rename_library(source: &mut String, name: &str) -> Option<()> {
    let marker = BEFORE_LIBRARY_NAME.iter().find_map(|it| Some(source.find(it)? + it.len()))?;
    let start = marker + source[marker..].find(['"', '\''])? + 1;
    let end = start + source[start..].find(['"', '\''])?;
    source.replace_range(start..end, name);
    Some(())
}

/// Returns the `adapter.toml` of a copy: renamed, without the original's source and profile, and
/// with its promises commented out.
fn description(text: &str, name: &str, own: &str, server: Option<&str>) -> String {
    let (kept, promises) = text.split_at(text.find("[[promise]]").unwrap_or(text.len()));
    let is_own = |line: &&str| !line.starts_with("source =") && !line.starts_with("simulated_as =");
    let lines = kept.trim_end().lines().filter(is_own).map(|line| match line.split_once(" = ") {
        Some(("name", _)) => format!("name = {own:?}"),
        Some(("about", _)) => format!("about = \"copied from {name}\""),
        Some(("servers", _)) => server.map_or(line.to_owned(), |it| format!("servers = [{it:?}]")),
        _ => line.to_owned(),
    });
    let about = "
# lacks = [\"check\", \"timed-acquire\"]  # the calls that the library does not have

# What the library's documentation promises. Promises are optional: each replaces the default promise for its
# guarantee. A violation of a promise, in a scenario that satisfies its assumptions, fails the command.
#";
    let about =
        if promises.is_empty() { about.split("\n\n").next().unwrap_or(about) } else { about };
    let promises = promises.lines().map(|line| format!("# {line}").trim_end().to_owned());
    let lines = lines.chain([about.to_owned()]).chain(promises).collect::<Vec<_>>();
    lines.join("\n") + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Adapter;

    #[test]
    fn every_copy_has_its_own_name_and_server_and_a_test() {
        let root = tempfile::tempdir().unwrap();
        for (template, files) in &*ADAPTERS {
            let directory = root.path().join(template).join("My Lock");
            new_project(template, Some("postgres"), &directory).unwrap();
            let about = Adapter::load(&directory, &[]).unwrap().about;
            assert_eq!((&*about.name, &*about.servers), ("My Lock", &["postgres".to_owned()][..]));
            let read =
                |file: &str| std::fs::read_to_string(directory.join(file)).unwrap_or_default();
            let is_renamed =
                |text: &str| text.contains("\"my-lock\"") || text.contains("'my-lock'");
            assert!(files.iter().any(|(file, _)| is_renamed(&read(file))), "{template}");
            assert!(read(".gitignore").contains("not-bugs"));
            assert!(!about.build.concat().contains("package.toml"));
        }
    }
}
