//! What `--new` makes of split variables, sidecars, build stages and the conventions of Procfiles.

use super::compose::run_workers;
use super::generated_builds::calls;
use super::projects::{app, project};
use super::{Project, is_installed};
use serde_json::json;

const BUILT: (&str, &str) = ("compose.yaml", "services: {a: {build: .}}");

#[track_caller]
fn imported(files: &[(&str, &str)], phrases: &[&str]) -> Project {
    let project = project(files);
    project.expect("test shop --new", 0, phrases);
    let text = project.read("shop/app.toml");
    assert!(!text.contains("Canary"), "{text}");
    project
}

#[test]
fn a_secret_among_several_words_is_a_reference() {
    let compose = r#"services:
      redis: {image: redis, command: "redis-server ${REDIS_ARGS}"}
      job: {image: debian, command: 'sh job.sh $JOB_ARGS "$PASSWORD"'}"#;
    let variables = "REDIS_ARGS=--requirepass Canary1 --appendonly yes\nPASSWORD=Canary 2\n\
                     JOB_ARGS=-t 2 --api-token 'Canary 3' --url=redis://:Canary%404@redis";
    let job = r#"IFS=,; [ "$*" = "-t,2,--api-token,New 3,--url=redis://:New%404@redis,New 2" ]"#;
    let project = imported(&[("compose.yaml", compose), (".env", variables), ("job.sh", job)], &[]);
    let mut file = app(&project);
    assert_eq!(file["servers"][0]["password"], json!({ "expand": "${REDIS_ARGS}", "word": 2 }));
    file["servers"] = json!([]);
    project.write("shop/.env", &variables.replace("Canary", "New"));
    run_workers(&project, file);
    project.write("shop/.env", "JOB_ARGS=-t 2");
    project.test("", 2, &["has no word 4"]);
}

#[test]
fn a_secret_that_no_reference_can_stand_for_is_never_written() {
    let compose = "services: {a: {image: debian, command: a, volumes: ['./a:/data/$TOKEN']}}";
    let project = project(&[("compose.yaml", compose), (".env", "TOKEN=Canary1")]);
    project.expect("test shop --new", 2, &["the secret in TOKEN", "help:"]);
    assert!(!project.0.path().join("shop/app.toml").exists());
    let compose = "services: {a: {image: debian, command: a x$ARGS}}";
    let project = imported(&[("compose.yaml", compose), (".env", "ARGS=token=Canary1 b")], &[]);
    project.test("", 2, &["ARGS_1", "set it to word 1 of ARGS"]);
}

#[test]
fn the_image_of_a_server_is_one_only_if_it_starts_it() {
    for (keys, servers) in [
        ("entrypoint: [sh, -c, 'while true; do pg_dump -U postgres > /b; sleep 9; done']", 0),
        ("command: bash -c 'chown postgres /data'", 0),
        ("command: pg_dumpall -h db", 0),
        ("entrypoint: /s/clean.sh", 0),
        ("entrypoint: /s/start.sh, command: postgres", 1),
        ("command: /of-the-image.sh", 1),
        ("command: sh -c 'pg_isready -h b; exec gosu postgres /bin/postgres'", 1),
    ] {
        let compose = format!("services: {{a: {{image: postgres, volumes: ['.:/s'], {keys}}}}}");
        let files = [
            ("compose.yaml", &*compose),
            ("clean.sh", "#!/bin/sh\nrm /b"),
            ("start.sh", "exec \"$@\""),
        ];
        let file = app(&imported(&files, &[]));
        assert_eq!(file["servers"].as_array().unwrap().len(), servers, "{keys}");
    }
}

#[test]
fn a_program_from_an_earlier_stage_is_found_or_noted() {
    let dockerfile = "FROM rust AS b\nWORKDIR /s\nCOPY Cargo.toml .\nRUN cargo build --release\n\
                      FROM debian\nCOPY --from=b /s/target/release/job /opt/tool /usr/local/bin/\nCMD [\"job\"]";
    let files = [BUILT, ("Dockerfile", dockerfile), ("Cargo.toml", "")];
    let project = imported(&files, &["does not create /opt/tool"]);
    let mut file = app(&project);
    file["build"] = "install -D /bin/true .locklab/a.src/target/release/job".into();
    run_workers(&project, file);
}

#[test]
fn uv_runs_in_the_environment_of_the_build() {
    let dockerfile = "FROM python\nENV UV_PROJECT_ENVIRONMENT=/usr/local\nWORKDIR /app\nCOPY . .\n\
                      RUN uv sync\nWORKDIR src\nCMD uv run a.py";
    let files = [BUILT, ("Dockerfile", dockerfile), ("uv.lock", ""), ("src/a.py", "")];
    let expected = json!({ "UV_PROJECT_ENVIRONMENT": ".locklab/a", "UV_NO_SYNC": "1" });
    assert_eq!(app(&imported(&files, &[]))["env"], expected);
}

#[test]
fn the_query_of_a_url_can_have_its_account() {
    let url = "DATABASE_URL=postgres://localhost/app?user=me&password=Canary%401";
    let project = imported(&[("Procfile", r#"a: [ "${GIVEN#C}" = anary@1 ]"#), (".env", url)], &[]);
    let mut file = app(&project);
    assert_eq!(file["servers"][0]["user"], "me");
    file["env"] = json!({ "GIVEN": file["servers"][0]["password"] });
    file["servers"] = json!([]);
    run_workers(&project, file);
}

#[test]
fn a_package_is_built_as_on_heroku() {
    let package = r#"{"scripts": {"build": "tsc", "heroku-postbuild": "tsc -b && knex migrate"}}"#;
    let project =
        imported(&[("Procfile", "a: b"), ("package.json", package), ("yarn.lock", "")], &[]);
    assert_eq!(calls(&project), ["./.locklab/app.src: yarn install", "./.locklab/app.src: tsc -b"]);
    assert!(project.read("shop/app.toml").contains("# Left out: knex migrate"));
}

#[test]
fn a_console_is_no_worker() {
    let procfile =
        "console: rails c\nadmin: ./manage.py shell\na: bin/console consume\nb: b --log console";
    imported(&[("Procfile", procfile)], &["2 workers", "console is left out", "admin is left out"]);
}

#[test]
fn a_note_tells_the_commands_of_one_tool_apart() {
    let dockerfile = "FROM maven\nRUN mvn package\nRUN mvn flyway:migrate\nCMD a";
    imported(&[BUILT, ("Dockerfile", dockerfile)], &["that run `mvn flyway:migrate`."]);
}

#[test]
fn a_password_that_a_compose_file_spells_out_stays_in_that_file() {
    let compose = r#"services:
      cache: {image: redis, command: redis-server --requirepass Canary1}
      proxy: {image: nginx, environment: {API_KEY: Canary2}}
      job:
        build: .
        command: [sh, job.sh, --password, pear, Canary1]
        environment:
          - CACHE=redis://:Canary1@cache
          - DB_PASSWORD=${UNSET:-Canary3}
          - DB=postgres://shop:shop@db/shop
          - HOOK=http://me:Canary%404@hook"#;
    let job = r#"[ "$* $CACHE $DB_PASSWORD $DB $HOOK $TOKEN" = \
        "--password pear New1 redis://:New1@cache New3 postgres://shop:shop@db/shop http://me:New%404@hook New5" ]"#;
    let dockerfile = "FROM debian\nENV TOKEN=Canary5\nWORKDIR /app\nCOPY . .";
    let project =
        project(&[("compose.yaml", compose), ("Dockerfile", dockerfile), ("job.sh", job)]);
    project.expect("test shop --new", 0, &[]);
    let text = project.read("shop/app.toml");
    assert!(["Canary", "pear", ":shop@"].iter().all(|it| !text.contains(it)), "{text}");
    project.write("shop/compose.yaml", "services: {}");
    project.test("", 2, &["compose.yaml no longer has a secret at this place"]);
    project.write("shop/compose.yaml", &compose.replace("Canary", "New"));
    project.write("shop/Dockerfile", &dockerfile.replace("Canary", "New"));
    if is_installed("redis") {
        run_workers(&project, app(&project));
    }
}
