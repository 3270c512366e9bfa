//! `locklab test DIR --new` on existing projects, and the settings that their `app.toml` needs.

use super::generated_builds::calls;
use super::{CHECK, Project, WORK, is_installed};
use std::fs;
use std::os::unix::fs::PermissionsExt;

/// A project in `shop/` with these files, and no `app.toml`.
pub(super) fn project(files: &[(&str, &str)]) -> Project {
    let project = Project(tempfile::tempdir().unwrap());
    for (name, text) in files {
        let file = project.0.path().join("shop").join(name);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, text).unwrap();
    }
    project
}

pub(super) fn app(project: &Project) -> serde_json::Value {
    toml::from_str(&project.read("shop/app.toml")).unwrap()
}

pub(super) fn add_invariant(project: &Project, check: &str) {
    let text = project.read("shop/app.toml");
    project.write("shop/app.toml", &format!("{text}[[invariant]]\nname = 'once'\n{check}\n"));
}

const COMPOSE: &str = r#"
x-app: &app
  build: { context: ./backend, target: run }
  env_file: backend.env
services:
  db:
    image: postgres:16-alpine
    container_name: shop-db
    environment: ["POSTGRES_USER=${DB_USER}", "POSTGRES_PASSWORD=p@ss", "POSTGRES_DB=${DB_NAME:-shop}"]
    volumes: ["./schema:/docker-entrypoint-initdb.d:ro", "data:/var/lib/postgresql/data"]
  fill:
    <<: *app
    command: sh -c 'psql "$$DATABASE_URL" -c "INSERT INTO orders VALUES (1)"'
  worker:
    <<: *app
    depends_on:
      fill: { condition: service_completed_successfully }
    secrets: [token]
    read_only: true
  proxy:
    image: nginx:1.27
  debug:
    <<: *app
    profiles: [debug]
"#;

const DOCKERFILE: &str = r#"
FROM debian:12 AS run
RUN apt-get update && \
    touch was-run
WORKDIR /srv/app
ENV ORDERS=orders
COPY jobs/ ./jobs
COPY start.sh /usr/local/bin/start
ENTRYPOINT ["start"]
CMD ["sh", "/srv/app/jobs/pay.sh"]
FROM run AS test
CMD ["false"]
"#;

/// It pays and then deletes the order, so a crash in between pays twice.
const PAY: &str = r#"psql "$DATABASE_URL" -v ON_ERROR_STOP=1 -c "INSERT INTO payments SELECT id FROM $ORDERS" -c "DELETE FROM $ORDERS""#;

#[test]
fn a_compose_project_goes_from_new_to_a_finding() {
    let project = project(&[
        ("docker-compose.yml", COMPOSE),
        (".env", "DB_USER=the-shop\n"),
        ("backend.env.example", "DATABASE_URL=postgres://the-shop:p%40ss@shop-db/shop\n"),
        ("schema/1.sql", "CREATE TABLE orders (id int);"),
        ("schema/2.sql", "CREATE TABLE payments (LIKE orders);"),
        ("backend/Dockerfile", DOCKERFILE),
        ("backend/start.sh", "#!/bin/sh\nexec \"$@\"\n"),
        ("backend/jobs/pay.sh", PAY),
    ]);
    project.expect("test shop", 2, &["test shop --new` writes one from shop/docker-compose.yml"]);
    let notes = [
        "with 1 server and 1 worker",
        "proxy is left out",
        "debug is left out",
        "`read_only` of worker is not translated",
        "`secrets.token` has no file or value",
        "that run `apt-get`, `touch`",
        "so backend.env.example is used",
        "fill runs once",
    ];
    project.expect("test shop --new", 0, &notes);
    add_invariant(&project, "sql = 'SELECT id FROM payments GROUP BY id HAVING count(*) > 1'");
    let written = project.read("shop/app.toml");
    project.expect("test shop --new", 2, &["`shop/app.toml` already exists"]);
    assert_eq!(project.read("shop/app.toml"), written);
    if is_installed("postgres") {
        project.test(
            "--first --faults crash",
            1,
            &["returns the row `1`, after a crash. The query is `SELECT id FROM payments GROUP BY"],
        );
        assert!(!project.0.path().join("shop/backend/was-run").exists());
    }
}

#[test]
fn two_servers_of_one_kind_keep_their_names_passwords_and_persistence() {
    let compose = r#"
services:
  queue:
    image: redis:7
    command: redis-server --appendonly yes --appendfsync always --requirepass "it's" --port 6380
  redis: { image: "redis" }
  worker:
    image: alpine
    working_dir: /code
    volumes: [".:/code"]
    command: sh -c 'until redis-cli -e -h queue -p 6380 -a "$$KEY" SET job done; do sleep 1; done'
"#;
    let over = "services: { worker: { environment: { KEY: it's } } }";
    let project = project(&[("compose.yaml", compose), ("compose.override.yaml", over)]);
    project.expect(
        "test shop --new",
        0,
        &["compose.yaml and compose.override.yaml, with 2 servers"],
    );
    let check = r#"queue() { redis-cli -h queue -p 6380 -a "$KEY" "$@"; }
        queue CONFIG GET requirepass | grep -qx "$KEY" && redis-cli -h redis EXISTS job | grep -qx 0 || exit 125
        queue GET job | grep -q done"#;
    add_invariant(&project, &format!("command = {check:?}"));
    if is_installed("redis") {
        project.test("--faults restart", 0, &["once held"]);
    }
}

#[test]
fn a_procfile_finds_its_servers_in_the_variables() {
    let project = project(&[
        ("Procfile", "# Jobs\nrelease: redis-cli -u $QUEUE RPUSH jobs 1\nworker: sh work.sh\n"),
        (".env", "SECRET=a%2Fb\nQUEUE=redis://default:${SECRET}@localhost:6390/2 # the queue\n"),
        (
            "work.sh",
            "for to in 'LPOP jobs' 'RPUSH done'; do job=$(redis-cli -u $QUEUE $to $job); [ $job ] || sleep 1d; done; sleep 1d",
        ),
    ]);
    project.expect("test shop --new", 0, &["from Procfile, with 1 server and 1 worker"]);
    let password =
        serde_json::json!({ "expand": "${QUEUE}", "env_file": [".env"], "part": "password" });
    assert_eq!(
        app(&project)["servers"][0],
        serde_json::json!({ "config": "redis", "port": 6390, "password": password })
    );
    add_invariant(&project, "command = 'redis-cli -u $QUEUE LLEN done | grep -qx 1'");
    if is_installed("redis") {
        project.test("--first --faults crash", 1, &["after a crash"]);
    }
}

#[test]
fn a_build_keeps_only_the_package_managers_and_writes_only_to_the_project() {
    let go = "FROM golang:1.26 AS build\nWORKDIR /src\nCOPY . .\nARG NAME=app\n\
              RUN apk add git; CGO_ENABLED=0 GOOS=$TARGETOS go build -o /out/${NAME} ./cmd\n\
              FROM scratch\nCOPY --from=build /out/app .\nCMD [\"./app\", \"work\"]\n";
    let node = "FROM node:22\nWORKDIR /app\nCOPY package*.json ./\nRUN npm ci --omit=dev\nCOPY . .\n\
                RUN npm run build && rm -rf src\nFROM node:22\nWORKDIR /run\nCOPY --from=0 /app/dist ./dist\n\
                COPY package.json .\nCMD node /run/dist/main.js\n";
    let python = "FROM python:3.12\nWORKDIR /app\nCOPY . /app/\nENV PYTHONPATH /app/lib\n\
                  RUN pip install -U pip && pip install --prefix=/usr -r /app/requirements.txt\n\
                  CMD [\"/opt/venv/bin/uvicorn\", \"--reload\", \"web:app\"]\n";
    let compose = "services: { go: { build: ../go }, node: { build: ../node, deploy: { replicas: 2 } }, python: { build: ../python } }";
    let project = project(&[
        ("deploy/docker-compose.yml", compose),
        ("go/Dockerfile", go),
        ("node/Dockerfile", node),
        ("node/package.json", r#"{ "scripts": { "build": "tsc" } }"#),
        ("python/Dockerfile", python),
        ("python/requirements.txt", ""),
    ]);
    project.expect("test shop --new", 0, &["No known server was found", "run `apk`", "run `rm`"]);
    let file: toml::Table = project.read("shop/app.toml").parse().unwrap();
    let commands = file["worker"].as_array().unwrap().iter();
    assert_eq!(
        Vec::from_iter(commands.map(|it| format!("{} {}", it["directory"], it["command"]))),
        [
            r#""go" ["../.locklab/go/bin/app", "work"]"#,
            r#"".locklab/node.src" "node dist/main.js""#,
            r#""python" ["uvicorn", "web:app"]"#
        ]
    );
    assert_eq!(file["worker"][1]["count"].as_integer(), Some(2));
    assert_eq!(file["worker"][2]["env"]["PYTHONPATH"].as_str(), Some("./lib"));
    assert_eq!(file["worker"][2]["path"][0].as_str(), Some(".locklab/python/bin"));
    assert_eq!(
        calls(&project),
        [
            "./go: go build -o ./.locklab/go/bin/app ./cmd",
            "./.locklab/node.src: npm install --include=dev",
            "./.locklab/node.src: tsc",
            ".: python3 -m venv ./.locklab/python",
            "./python: pip install -r ./requirements.txt",
        ]
    );
}

#[test]
fn packages_that_a_script_would_install_come_from_the_nearest_list() {
    let compose = "services: { jobs: { build: jobs }, web: { build: web } }";
    let jobs = "FROM python:3\nCOPY . /app\nWORKDIR /app/src\nRUN npm install && ../install.sh\nCMD celery worker";
    let web = "FROM python:3\nWORKDIR /app\nCOPY . .\nRUN pip install $(grep web requirements.txt)\nCMD web";
    let project = project(&[
        ("compose.yml", compose),
        ("jobs/Dockerfile", jobs),
        ("jobs/uv.lock", ""),
        ("jobs/src/tasks.py", ""),
        ("web/Dockerfile", web),
        ("web/requirements.txt", ""),
    ]);
    project.expect("test shop --new", 0, &["packages of jobs/uv.lock", "of web/requirements.txt"]);
    assert_eq!(
        calls(&project),
        [
            ".: python3 -m venv ./.locklab/jobs",
            ".: pip install uv",
            "./.locklab/jobs.src/src: npm install --include=dev",
            "./.locklab/jobs.src: uv sync --inexact --frozen --no-install-project",
            ".: python3 -m venv ./.locklab/web",
            "./web: pip install -r requirements.txt",
        ]
    );
}

#[test]
fn the_python_of_the_image_is_used_if_it_works() {
    let service = |tag| format!("{{ image: 'python:{tag}', command: 'true' }}");
    let [a, b, c] = ["3.8.2-slim", "3.9", "3.10-alpine"].map(service);
    let project = project(&[
        ("compose.yml", &format!("services: {{ a: {a}, b: {b}, c: {c} }}")),
        ("bin/python3.8", "#!/bin/sh\necho python3.8 $*"),
        ("bin/python3.9", "#!/bin/sh\nexit 127"),
    ]);
    for name in ["shop/bin/python3.8", "shop/bin/python3.9"] {
        fs::set_permissions(project.0.path().join(name), fs::Permissions::from_mode(0o755))
            .unwrap();
    }
    project.expect("test shop --new", 0, &["python3 unless this machine has python3.10."]);
    assert_eq!(
        calls(&project),
        [
            "python3.8 -m venv ./.locklab/a",
            ".: python3 -m venv ./.locklab/b",
            ".: python3 -m venv ./.locklab/c"
        ]
    );
}

#[test]
fn the_variables_select_the_profiles() {
    let compose = "services:
      redis: { image: redis, profiles: [data] }
      worker: { image: alpine, command: sleep 1, profiles: [all, jobs] }
      debug: { image: alpine, command: sleep 1, profiles: [job] }";
    for (selected, phrases) in [
        (
            "data,jobs",
            &["1 server and 1 worker", "debug is left out, because `COMPOSE_PROFILES`"][..],
        ),
        ("*", &["1 server and 2 workers"]),
    ] {
        let variables = format!("COMPOSE_PROFILES={selected}");
        let project = project(&[("compose.yml", compose), (".env.example", &variables)]);
        project.expect("test shop --new", 0, phrases);
    }
}

#[test]
fn a_project_that_cannot_be_read_gets_a_message_and_no_file() {
    for (files, message) in [
        (&[("compose.yml", "services:\n  a: [")][..], "line 2"),
        (&[("compose.yml", "a: 1")], "has no `services`"),
        (
            &[("compose.yml", "services: { a: { command: {} } }")],
            "`services.a.command` must be text or a list",
        ),
        (&[("compose.yml", "services: { a: { extends: a } }")], "extends itself"),
        (&[("compose.yml", "services: { a: { image: '${TAG:?set it}' } }")], "TAG"),
        (
            &[("compose.yml", "services: { a: { build: . } }"), ("Dockerfile", "RUM x")],
            "Dockerfile",
        ),
        (&[("a/compose.yml", ""), ("compose.dev.yml", "")], "name one of them"),
        (&[("Procfile", "\nweb")], "Procfile:2: expected `NAME: COMMAND`"),
        (&[("Procfile", "web: true"), (".env", "A=1\nB='")], ".env:2:"),
    ] {
        let project = project(files);
        project.expect("test shop --new", 2, &[message]);
        assert!(!project.0.path().join("shop/app.toml").exists());
    }
}

#[test]
fn a_finding_replays_with_its_variables_and_a_fix_can_be_passed() {
    let work = r#""[ $ONCE = 1 ] && ! mkdir $SHARED_DIR/paid || bash http.sh POST $TO""#;
    let project =
        Project::new(&[("\n", "env_file = ['a.env', 'b.env']\nenv.ONCE = 1\n"), (WORK, work)]);
    project.write("shop/a.env", "TO=/refund\nONCE=0");
    project.write("shop/b.env", "export TO=/charge");
    project.test("--faults crash", 0, &["`--faults` selects only crash"]);
    project.test("--faults pause --env ONCE=0", 0, &[]);
    project.test("--faults pause,crash --env ONCE=0 --first", 1, &["2 charges, after a crash"]);
    let replay = "replay findings/shop-one-charge";
    project.expect(replay, 1, &["replaying with ONCE=0", "is still violated"]);
    project.expect(&format!("{replay} --env ONCE=1"), 0, &["now holds"]);
    project.expect("run findings/shop-one-charge/scenario.toml --adapter shop", 1, &["2 charges"]);
    project.expect("shrink findings/shop-one-charge", 0, &["2 charges"]);
    project.expect(replay, 1, &["is still violated"]);
}

#[test]
fn faults_that_cannot_happen_prove_nothing() {
    Project::new(&[]).test("--faults failover,pause", 3, &["no run had a failover fault"]);
}

#[test]
fn mistaken_settings_name_the_fix() {
    let servers = |list| format!("servers = [{list}]\n");
    for (edit, message) in [
        (("[[worker]]", "[worker]"), "app.toml:5: write `[[worker]]` with double brackets"),
        (("[[worker]]", "[worker.web]"), r#"and `name = "web"` below it"#),
        (("[[invariant]]", "[invariants]"), "write `[[invariant]]` with double brackets"),
        (("\n", "[[faults]]\n"), "write `[faults]` with single brackets"),
        (("\n", "env_file = 'none.env'\n"), "app.toml:1: cannot read `shop/none.env`"),
        (("restart", "directory = 'none'\nrestart"), "none is not a directory"),
        (("\n", &*servers("{ config = 'etcd', user = 'a' }")), "`etcd` takes no `user`"),
        (("\n", &*servers("{ config = 'redis', host = 'a' }")), "did you mean `hosts`?"),
        (("\n", &*servers("'Redis', 'redis:7'")), "two servers have the host name `redis`"),
        (("\n", "[[setup]]\nname = 'fill'\ncommand = 'false'\n"), r#"failed at "fill""#),
    ] {
        Project::new(&[edit]).test("", 2, &[message]);
    }
    let project = Project::new(&[(CHECK, "'true'")]);
    project.test("--faults crsh", 2, &["unknown fault `crsh`; did you mean `crash`?"]);
    project.test("--env FIXED", 2, &["expected KEY=VALUE"]);
    project.expect("test redis-py --env A=1", 2, &["are for an application"]);
}

#[test]
fn a_missing_server_is_found_where_its_advice_installs_it() {
    let project = Project::new(&[("\n", "servers = ['store.toml']\n")]);
    let server = "name = 'store'\n[[process]]\nname = 'store'\npackage = 'mongodb'\n\
                  version = ['the-store']\nstart = ['the-store']\nready = {}";
    project.write("shop/store.toml", server);
    let prefix = project.0.path().join("locklab/servers/mongodb");
    let advice = format!("create --yes --prefix {} --override-channels", prefix.display());
    project.test("", 2, &[&advice, "--channel conda-forge mongodb"]);
    fs::create_dir_all(prefix.join("bin")).unwrap();
    std::os::unix::fs::symlink("/bin/true", prefix.join("bin/the-store")).unwrap();
    project.test("", 2, &["exited unexpectedly"]);
}
