//! An adapter that declares nothing, in a clean project, gets the defaults that the manual states.
//! The transcript of the Go and Java kits covers their flags.

#![cfg(unix)]

use locklab::kit::{Feature, Lock, Request, Result, Settings};
use locklab_kits::rust::serve_on;
use serde_json::Value;
use std::io::{BufRead, BufReader, Read, Write, pipe};
use std::path::Path;
use std::process::{Command, Stdio};

const INIT: &str = r#"{"id":1,"op":"init","version":1,"client":1,"life":1,"locks":[],"lease_ms":1000,"endpoints":[],"options":{}}"#;

/// The flags that the manual lists as on by default.
fn documented(kit: &str) -> Vec<&'static str> {
    let page = include_str!("../../../docs/reference/adapter.md");
    let (_, table) = page.split_once("| Kit | On by default |").unwrap();
    let rows = table.lines().take_while(|row| !row.is_empty());
    let own = rows.filter(|row| row.starts_with(&format!("| {kit} |")));
    own.filter_map(|row| row.split('`').nth(1)).collect()
}

fn flags(ready: &Value) -> Vec<&str> {
    assert_eq!(ready["result"], "ready", "{ready}");
    let fields = ready.as_object().unwrap().iter();
    let set = fields.filter(|(key, value)| **value == true || *key == "permits");
    set.map(|(key, _)| key.as_str()).collect()
}

fn init(requests: &mut impl Write, responses: impl Read) -> Value {
    writeln!(requests, "{INIT}").unwrap();
    let line = BufReader::new(responses).lines().next().expect("the adapter has exited");
    serde_json::from_str(&line.unwrap()).unwrap()
}

/// Runs the first file. As under Locklab, the search paths have only the kits.
fn ready(program: &str, files: &[(&str, &str)]) -> Value {
    let project = tempfile::tempdir().unwrap();
    for (name, text) in files {
        let file = project.path().join(name);
        std::fs::create_dir_all(file.parent().unwrap()).unwrap();
        std::fs::write(file, text).unwrap();
    }
    let kits = Path::new(env!("CARGO_MANIFEST_DIR")).join("../scenarios/kits");
    let mut command = Command::new(program);
    command.arg(files[0].0).current_dir(project.path()).env("PYTHONDONTWRITEBYTECODE", "1");
    command.env("PYTHONPATH", kits.join("python")).env("NODE_PATH", kits.join("node"));
    let mut adapter = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let ready = init(adapter.stdin.as_mut().unwrap(), adapter.stdout.as_mut().unwrap());
    adapter.wait().unwrap();
    ready
}

#[test]
fn the_python_kit_has_the_documented_defaults() {
    let adapter = "from locklab_adapter import Adapter, run\nrun(Adapter())";
    assert_eq!(flags(&ready("python3", &[("adapter.py", adapter)])), documented("Python"));
}

#[test]
fn the_node_kit_has_the_documented_defaults_and_sees_the_packages_of_the_project() {
    let body = "const { run, versionOf } = require('locklab-adapter');
        const version = ['plain', '@only/imported', 'alias', 'own'].map(versionOf).join(' ');
        run({ about: { name: 'a', version }, init() { console.debug('connecting'); } });";
    let module = format!(
        "import {{ createRequire }} from 'node:module';
        const require = createRequire(import.meta.url); {body}"
    );
    for adapter in [("test/adapter.js", body), ("adapter.mjs", module.as_str())] {
        let files = [
            adapter,
            ("node_modules/plain/package.json", r#"{"name":"plain","version":"1"}"#),
            ("node_modules/plain/index.js", ""),
            (
                "node_modules/@only/imported/package.json",
                r#"{"version":"2","exports":{"import":"./a.js"}}"#,
            ),
            ("node_modules/alias/package.json", r#"{"name":"other","version":"3"}"#),
            ("package.json", r#"{"name":"own","version":"4"}"#),
        ];
        let ready = ready("node", &files);
        assert_eq!(flags(&ready), documented("Node.js"));
        assert_eq!(ready["version"], "1 2 3 4");
    }
}

struct Plain;

impl Lock for Plain {
    type Guard = ();
    const FEATURES: &[Feature] = &[];

    async fn connect(_: &Settings) -> Result<Self> {
        Ok(Self)
    }
    async fn acquire(&self, _: &Request) -> Result<Option<()>> {
        Ok(None)
    }
    async fn check(&self, (): &mut ()) -> Result<bool> {
        Ok(false)
    }
    async fn release(&self, (): ()) -> Result<Option<bool>> {
        Ok(None)
    }
}

#[test]
fn the_rust_kit_has_the_documented_defaults() {
    let (input, mut requests) = pipe().unwrap();
    let (responses, output) = pipe().unwrap();
    std::thread::spawn(|| serve_on::<Plain>(("a", "1"), input, output));
    assert_eq!(flags(&init(&mut requests, responses)), documented("Rust"));
}
