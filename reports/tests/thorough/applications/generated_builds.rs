//! A generated `build` has only package managers and compilers, and changes nothing outside `.locklab`.

use super::compose::run_workers;
use super::projects::{app, project};
use super::{Project, skip};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

const PACKAGE: &str = r#"{ "scripts": {
    "prebuild": "rimraf src", "build": "prisma generate && prisma migrate deploy && npm run compile",
    "compile": "tsc -p .", "db:seed": "node seed.js", "loop": "npm run loop; npm run loop" } }"#;

fn imported(instructions: &str, files: &[(&str, &str)]) -> Project {
    let dockerfile =
        format!("FROM debian\nWORKDIR /app\nCOPY . .\n{instructions}\nCMD sh -e start.sh");
    let own = [("compose.yaml", "services: {a: {build: .}}"), ("Dockerfile", &dockerfile)];
    let project = project(&[&own, files].concat());
    project.expect("test shop --new", 0, &[]);
    project
}

/// Runs `build` with stand-ins for the tools, and returns their calls. Any other program is missing.
pub(super) fn calls(project: &Project) -> Vec<String> {
    let tools = ["go", "npm", "yarn", "tsc", "prisma", "python3", "mvn", "bundle"];
    let tools =
        tools.map(|it| format!("{it}() {{ echo \"$PWD: ${{MODE:+$MODE }}{it} $*\"; }}\n")).concat();
    // `uv` exists once `pip` has installed it.
    let pip = r#"pip() { echo "$PWD: pip $*"; [ "$2" != uv ] || uv() { echo "$PWD: uv $*"; }; }"#;
    let real = ["mkdir", "find", "tar"]
        .map(|it| format!("{it}() {{ command -p {it} \"$@\"; }}\n"))
        .concat();
    let build = app(project)["build"].as_str().unwrap_or_default().to_owned();
    let script = format!("{tools}{real}{pip}\nPATH=$PWD/bin\n{build}");
    let directory = project.0.path().join("shop").canonicalize().unwrap();
    let output = Command::new("sh").args(["-c", &script]).current_dir(&directory).output().unwrap();
    assert!(output.status.success() && output.stderr.is_empty(), "{build}\n{output:?}");
    let calls = String::from_utf8(output.stdout).unwrap();
    calls.lines().map(|it| it.trim_end().replace(directory.to_str().unwrap(), ".")).collect()
}

#[test]
fn any_other_command_is_only_a_comment() {
    for command in [
        "npx prisma migrate deploy",
        "npx rimraf src .git",
        "npm run db:seed",
        "npm run loop",
        "npm publish",
        "yarn publish",
        "make all install",
        "DESTDIR=/out make",
        "mvn -q clean deploy",
        "mvn flyway:migrate",
        "go generate ./...",
        "yarn global add pm2",
        "npm install --prefix /usr pm2",
        "npm_config_global=true npm install pm2",
        "tsc --watch",
        "tsc --outDir ../out",
        "tsc --outDir=/out",
        "tsc --outDir ~/out",
        "tsc -o/out",
        "tsc --outDir ../shop/out",
        "mkdir -p ~/.cache $HOME/x",
        "cd .. && npm ci",
        "pip install a > a.log",
        "pip install `cat list`",
        "bundle install",
        "if false; then echo a; npm ci; fi",
        "test a = b && npm ci; true",
        "[ -e a ] && npm ci",
        "./ask && npm ci; true",
        "true || npm ci",
        "a || b && npm ci",
        "./ask && npm ci || true",
        "a || npm ci 2>&1",
        "[ -e a ] || exit 0; npm ci",
        "for it in; do npm ci; done",
        "case a in b) npm ci;; esac",
        "f() { a; npm ci; }",
        "npm ci &",
        "npm ci '",
        "echo \"To start: cd /app; npm ci; npm start\"",
        "echo a # ; npm ci",
        "echo a \\; npm ci",
        "cat > a.sh <<EOF\nnpm ci\nEOF",
        "<<EOF cat > a.sh\nnpm ci\nEOF",
        "cat <<A <<-'B'\nRUN npm ci\nA\nnpm ci\n\tB",
        "<<EOF\n#!/usr/bin/env python\nnpm ci\nEOF",
        "<<EOF\nif false\nthen\nnpm ci\nfi\nEOF",
    ] {
        let project = imported(&format!("RUN {command}"), &[("package.json", PACKAGE)]);
        let build = app(&project)["build"].as_str().unwrap_or_default().to_owned();
        let lines = Vec::from_iter(build.lines().filter(|it| *it != "set -e"));
        let is_comment = |it: &&str| it.starts_with("# Left out: ");
        assert!(!lines.is_empty() && lines.iter().all(is_comment), "{command}\n{build}");
    }
}

#[test]
fn a_known_command_keeps_its_meaning_and_writes_below_the_prefix() {
    for (instructions, expected) in [
        ("RUN npm run build && npx rimraf src", &["@.src: prisma generate", "@.src: tsc -p ."][..]),
        (
            "ENV MODE=image\nRUN yarn compile; MODE=own npx tsc",
            &["@.src: image tsc -p .", "@.src: own tsc"],
        ),
        (
            "RUN cd src && export MODE=a && tsc --outDir /app/dist",
            &["@.src/src: a tsc --outDir ../dist"],
        ),
        ("RUN apk add a && yarn --immutable && echo a > b && c | d", &["@.src: yarn --immutable"]),
        (
            "RUN <<EOF\nset -e\napk add a\nnpm ci \\\n --omit=dev\nEOF",
            &["@.src: npm install --include=dev"],
        ),
        ("RUN npm install --location=global pm2", &[".: npm install --global --prefix @ pm2"]),
        (
            "RUN mvn -q install",
            &["@.src: mvn -q package -DskipTests -Dflyway.skip -Dliquibase.skip"],
        ),
        (
            "RUN bundle install",
            &["@.src: bundle config set --local path @/gems", "@.src: bundle install"],
        ),
        (
            "RUN pip3 install --target ../deps a==1 'b>=2' c[d] 2>&1",
            &[".: pip install a==1 b>=2 c[d]"],
        ),
        ("RUN python3 -m pip install --user -e .", &["@.src: pip install -e ."]),
        (
            "COPY a.txt /tmp\nRUN pip wheel -w /w a -r /tmp/a.txt\nRUN pip install /w/*",
            &[".: pip install a -r ./a.txt"],
        ),
        ("RUN mkdir ../logs", &[]),
    ] {
        let files =
            [("package.json", PACKAGE), ("src/a.ts", ""), ("Gemfile", ""), ("a.txt", "six")];
        let project = imported(instructions, &files);
        let calls = calls(&project).into_iter().filter(|it| !it.contains("-m venv"));
        let calls = Vec::from_iter(calls.map(|it| it.replace("./.locklab/a", "@")));
        assert_eq!(calls, expected, "{}", project.read("shop/app.toml"));
        assert_eq!(fs::read_dir(project.0.path()).unwrap().count(), 1, "{instructions}");
    }
}

#[test]
fn npm_and_a_compiler_leave_the_checkout_as_it_is() {
    if Command::new("npm").arg("--version").output().is_err() {
        return skip("npm is not installed");
    }
    let package = r#"{ "dependencies": { "compiler": "file:compiler" },
        "scripts": { "postinstall": "touch migrated", "build": "tsc && rm start.sh" } }"#;
    let files = [
        ("package.json", package),
        (".npmrc", "offline=true\naudit=false\nupdate-notifier=false"),
        (".env", "A=1"),
        (
            "compiler/package.json",
            r#"{ "name": "compiler", "version": "1.0.0", "bin": { "tsc": "tsc" } }"#,
        ),
        ("compiler/tsc", "#!/bin/sh\n[ ! -e .env ] && mkdir dist && mv source dist/result"),
        ("source", "old"),
        ("start.sh", "[ ! -e migrated ]; grep A=1 .env; grep old dist/result"),
    ];
    let project = imported("RUN npm ci && npm run build", &files);
    let (file, shop) = (app(&project), project.0.path().join("shop"));
    fs::set_permissions(shop.join("compiler/tsc"), fs::Permissions::from_mode(0o755)).unwrap();
    assert_eq!(file["build_env"], serde_json::json!([]));
    let before = fs::read_dir(&shop).unwrap().count();
    run_workers(&project, file.clone());
    files.iter().for_each(|(name, text)| assert_eq!(project.read(&format!("shop/{name}")), *text));
    assert_eq!(fs::read_dir(&shop).unwrap().count(), before + 1, "only `.locklab` is new");
    project.write("shop/source", "new");
    project.write("shop/start.sh", "grep new /app/dist/result");
    run_workers(&project, file);
}
