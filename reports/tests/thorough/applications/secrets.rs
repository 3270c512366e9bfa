//! Secrets stay out of `app.toml` and of every output. Each one here contains `Canary`.

use super::{CHECK, NO_RETRY, Project, WORK};
use std::path::Path;

const FLAGS: &str = "--env TOKEN=Canary-of-the-flag --env FIXED=0";
const REPLAY: &str = "replay out/shop-one-charge";

/// Checks all files but those of the application, and returns their number.
fn assert_clean(path: &Path) -> usize {
    if path.is_file() {
        let text = std::fs::read_to_string(path).unwrap();
        assert!(!text.contains("Cana") && !text.contains("nary-"), "{}: {text}", path.display());
        return 1;
    }
    let entries = path.read_dir().into_iter().flatten().map(|it| it.unwrap().path());
    entries.filter(|it| !it.ends_with("shop")).map(|it| assert_clean(&it)).sum()
}

#[track_caller]
fn expect_clean(project: &Project, line: &str, code: i32, phrases: &[&str]) {
    project.write("printed", &project.output(&mut project.command(line), code, phrases));
    assert_clean(project.0.path());
}

#[test]
fn no_output_of_a_test_a_replay_or_a_merge_has_a_secret() {
    let keys = "env_file = '.env'\nmounts.'/run/secrets/bank' = 'bank.txt'\n";
    let check = r#""bash once.sh || { echo with $TOKEN $HOOK; exit 1; }""#;
    let project = Project::new(&[("\n", keys), (WORK, "'bash work.sh'"), (CHECK, check)]);
    project.write("shop/.env", "API_KEY='Canary a/b'\nHOOK=http://me:Canary-url@hook\nTO=charge");
    project.write("shop/bank.txt", "Canary-file\n");
    // Both limits on the length of a line fall inside a secret.
    project.write(
        "shop/work.sh",
        r#"printf '%0295d' 0; printf Cana; echo ry-of-the-flag; cat /run/secrets/bank
        bash http.sh POST "/$TO?k=Canary+a%2Fb&$(printf '%0127d' 0)$TOKEN$(printf '%0200d' 0)""#,
    );
    for n in 1..=2 {
        let files = format!("--out out --json {n}.json --junit {n}.xml --html {n}.html");
        let test = format!(
            "test shop --jobs 1 --first --faults crash --runs 9 --shard {n}/2 {files} {FLAGS}"
        );
        expect_clean(&project, &test, 1, &["with ***TOKEN*** http://me:***HOOK***@hook"]);
    }
    let trace = project.read("out/shop-one-charge/trace.txt");
    assert!(trace.contains("/charge?k=***API_KEY***") && trace.contains("***bank***"), "{trace}");
    expect_clean(&project, "merge 1.json 2.json --output all.json --html all.html", 1, &[]);

    let run = "run out/shop-one-charge/scenario.toml --adapter shop";
    for (line, code) in [(REPLAY, 1), (run, 1), ("shrink out/shop-one-charge", 0)] {
        expect_clean(&project, line, 2, &["not saved with it: TOKEN"]);
        let mut command = project.command(line);
        command.env("LOCKLAB_SECRET_TOKEN", "Canary-of-the-flag");
        project.write("printed", &project.output(&mut command, code, &["2 charges"]));
        assert!(assert_clean(project.0.path()) > 14);
    }
    let replay = format!("{REPLAY} --env TOKEN=Canary-of-the-flag");
    expect_clean(&project, &replay, 1, &["replaying with FIXED=0", "is still violated"]);
    assert!(!project.read("printed").contains("differs"));
    std::fs::remove_file(project.0.path().join("shop/.env")).unwrap();
    expect_clean(&project, &replay, 2, &["API_KEY, HOOK"]);
}

#[test]
fn no_error_has_a_secret() {
    let test = format!("test shop --runs 1 --json a.json --junit a.xml --html a.html {FLAGS}");
    for (edit, code) in [
        (("\n", "setup = 'echo $TOKEN; false'\n"), 2),
        (("\n", "build = { expand = 'echo $TOKEN; false' }\n"), 2),
        (("\n", "duration = { expand = '$TOKEN' }\n"), 2),
        ((WORK, "[{ expand = '$TOKEN' }]"), 2),
        ((WORK, "'echo $TOKEN; false'"), 3),
    ] {
        expect_clean(&Project::new(&[NO_RETRY, edit]), &test, code, &["***TOKEN***"]);
    }
}

#[test]
fn a_server_takes_any_password_from_any_file() {
    if !super::is_installed("redis") {
        return;
    }
    for password in [
        "'Canary{xq}{port}'",
        "{ file = 'word' }",
        "{ expand = '${WORD}', env_file = 'redis.env' }",
        "{ expand = '${URL}', part = 'password' }",
    ] {
        let keys = format!(
            "variables = '.env'\nservers = [{{ config = 'redis', password = {password} }}]
            setup = 'echo $REDIS_URL; REDISCLI_AUTH=$(cat word) redis-cli -h redis ping; exit 7'\n"
        );
        let project = Project::new(&[("\n", &keys)]);
        project.write("shop/word", "Canary{xq}{port}\n");
        project.write("shop/redis.env", "WORD=Canary{xq}{port}");
        project.write("shop/.env", "WORD=other\nURL=redis://:Canary%7Bxq%7D%7Bport%7D@a");
        expect_clean(&project, "test shop", 2, &["***@redis:6379; PONG"]);
    }
}

#[test]
fn only_with_variables_does_a_file_see_the_variables_of_others() {
    let test = |keys: &str, flags, phrase| {
        let keys = format!("setup = 'echo \"<$A $B $C $HOST>\"; false'\n{keys}\n");
        let project = Project::new(&[("\n", &keys)]);
        project.write("shop/.env", "BARE\nHOST: db\n");
        project.write("shop/a.env", "A=#${HOST}\n");
        project.write("shop/b.env", "B=\"${A}2\"\n");
        project.write("shop/big.env", &format!("A=xx\n{}", "A=$A$A\n".repeat(20)));
        project.test(flags, 2, &[phrase]);
    };
    let files = "env_file = ['a.env', 'b.env']";
    test(&format!("{files}\nenv = {{ C = '$HOST', file = 'x' }}"), "", "<# 2 $HOST >");
    let keys = format!("{files}\nvariables = '.env'\nenv.C = {{ expand = '$$${{X:-$HOST}}' }}");
    test(&keys, "", "<#db #db2 $db >");
    test(&keys, "--env HOST=h", "<#h #h2 $h h>");
    test("env_file = { path = 'b.env', format = 'raw' }", "", "< \"${A}2\" >");
    test("env.C = { expand = '$X' }", "", "app.toml:2: X is not set");
    test("env_file = 'big.env'", "", "big.env:18: the value is too long");
    test("variables = 'big.env'", "", "big.env:18: the value is too long");
}
