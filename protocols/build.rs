//! Embeds the files that stand beside the code in the folder of a family of locks: its page, its
//! scenarios, what is known of it. And finds the tests from the outside that stand there.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

fn main() -> io::Result<()> {
    // Not the whole folder: golden text and planted mistakes change often, and nothing here depends on them. A file that is
    // new beside a page is found when the list of locks changes; a test says so before.
    let locks = Path::new(folder_of_locks());
    println!("cargo:rerun-if-changed={}", locks.with_extension("rs").display());
    println!("cargo:rustc-env=LOCKLAB_LOCKS={}", locks.display());
    let mut table = String::from("&[\n");
    let mut crashes = String::new();
    let on_the_shelf = env::var_os("CARGO_FEATURE_SHELF").is_some();
    for folder in sorted(locks)?.into_iter().filter(|path| on_the_shelf && path.is_dir()) {
        let name = folder.file_name().expect("a folder has a name").to_string_lossy().into_owned();
        let tests = folder.join("crashes.rs");
        if tests.exists() {
            println!("cargo:rerun-if-changed={}", tests.display());
            let tests = env::current_dir()?.join(tests);
            let _ = writeln!(crashes, "#[path = {tests:?}]\nmod {name};");
        }
        let mut files = Vec::new();
        collect(&folder, &mut files)?;
        let _ = writeln!(table, "    (\"{name}\", &[");
        let scenarios = folder.join("scenarios");
        if scenarios.exists() {
            println!("cargo:rerun-if-changed={}", scenarios.display());
        }
        for file in files {
            println!("cargo:rerun-if-changed={}", file.display());
            let within = file
                .strip_prefix(&folder)
                .expect("found in it")
                .to_string_lossy()
                .replace('\\', "/");
            let _ = writeln!(
                table,
                "        (\"{within}\", include_str!(concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/\", env!(\"LOCKLAB_LOCKS\"), \"/{name}/{within}\"))),"
            );
        }
        table.push_str("    ]),\n");
    }
    table.push_str("]\n");
    let out = PathBuf::from(env::var("OUT_DIR").expect("set by cargo"));
    fs::write(out.join("crashes.rs"), crashes)?;
    fs::write(out.join("folders.rs"), table)
}

/// The folder of the locks, from this package or from the top of the workspace, which builds the unit tests. It is
/// relative, for cargo keeps it: a build folder that is copied to another tree must not lead back to this one.
fn folder_of_locks() -> &'static str {
    if Path::new("protocols").is_dir() { "protocols/src/locks" } else { "src/locks" }
}

/// All files of a folder that are read when Locklab runs; not its code, nor what
/// only tests and `locklab mutants` read.
fn collect(folder: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for path in sorted(folder)? {
        let ends = path.extension().and_then(|extension| extension.to_str());
        if path.is_dir() && !path.ends_with("mutants") {
            collect(&path, files)?;
        } else if matches!(ends, Some("md" | "toml")) {
            files.push(path);
        }
    }
    Ok(())
}

fn sorted(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths: Vec<PathBuf> =
        fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect::<io::Result<_>>()?;
    paths.sort();
    Ok(paths)
}
