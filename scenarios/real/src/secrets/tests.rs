use super::*;
use base64::prelude::{BASE64_STANDARD, Engine};

fn masked(name: &str, value: &str, text: &str) -> String {
    let mut secrets = Secrets::new();
    secrets.add_variable(name, value);
    let once = secrets.mask(text).into_owned();
    assert_eq!(secrets.mask(&once), once);
    once
}

#[test]
fn a_secret_is_masked_in_each_spelling() {
    let (name, secret) = ("TOKEN", "p@ss w/\"é'%\\long-end");
    for text in [
        secret,
        "p%40ss%20w%2F%22%C3%A9%27%25%5Clong-end",
        "p%40ss+w/%22%c3%a9'%25%5clong%2Dend",
        "p%2540ss%2520w%252F%2522%25C3%25A9%2527%2525%255Clong-end",
        r#"p@ss w\/\"\u00e9'%\\long-end"#,
        r#"p@ss w/\\\"\\u00e9'%\\\\long-end"#,
        r#"p@ss w/"\xc3\xa9''%\long-end"#,
        "p@ss w/\"é'%\\lo",
    ] {
        assert_eq!(masked(name, secret, &format!("é={text}&b")), "é=***TOKEN***&b", "{text}");
    }
    assert_eq!(masked(name, secret, "p@ss w/... p@ss"), "***TOKEN***... p@ss");
    for user in ["a:", "ab:", "abc:"] {
        let text = masked(name, secret, &BASE64_STANDARD.encode(format!("{user}{secret}")));
        assert!(text.contains("***TOKEN***") && text.len() < 22, "{text}");
    }
    assert_eq!(masked("KEY", "first line\nsecond line", "second line"), "***KEY***");
}

#[test]
fn only_the_secret_part_of_a_value_is_masked() {
    for (value, shown) in [
        ("x9Kq27fLm0", "***V***"),
        ("postgres://app:open%20sesame@db/shop", "postgres://app:***V***@db/shop"),
        ("postgres://postgres:postgres@postgres/", "postgres://postgres:***V***@postgres/"),
        ("app:sesame@tcp(db)/shop", "app:***V***@tcp(db)/shop"),
        ("http://hooks/T0/x9Kq27fLm0?a=b&key=sesame", "http://hooks/T0/***V***?a=b&key=***V***"),
        ("Host=db;Password=sesame;Port=1", "Host=db;Password=***V***;Port=1"),
        (r#"{"user": "orders", "apiKey": "sesame"}"#, r#"{"user": "orders", "apiKey": "***V***"}"#),
    ] {
        assert_eq!(masked("V", value, value), shown);
    }
    let text = "AUTH default 2000; SET job a PX 2000";
    assert_eq!(masked("PW", "2000", text), "AUTH default ***PW***; SET job a PX ***PW***");
}

#[test]
fn a_short_password_is_masked_wherever_it_is_a_whole_word() {
    for (secret, text, shown) in [
        ("cat", r"cat, a\ncat%20cat cats locate", r"#, a\n#%20# cats locate"),
        ("ab", "with ab about", "with # about"),
        ("1234", "is 1234. 0.1234 s, 12345", "is #. 0.1234 s, 12345"),
        ("ab1x", "xab1xy YWIxeA== 61623178", "x#y #A== #"),
        ("secret", "with secret; secrets", "with #; secrets"),
        ("DB", "a DB", "a #"),
    ] {
        assert_eq!(masked("DB_PASS", secret, text), shown.replace('#', "***DB_PASS***"));
    }
}

#[test]
fn a_report_keeps_a_name_that_is_also_a_password() {
    let mut secrets = Secrets::new();
    ["test", "shop", "pear"].into_iter().for_each(|it| secrets.add("PW", it));
    secrets.keep_readable("shop");
    let shown = secrets.mask_where("locklab test shop pear, me:shop@db", true);
    assert_eq!(shown, "locklab test shop ***PW***, me:***PW***@db");
    assert_eq!(secrets.mask("with test shop"), "with ***PW*** ***PW***");
}

#[test]
fn a_report_does_not_show_whether_a_name_is_the_password() {
    let report = |password: &str| {
        let mut secrets = Secrets::new();
        secrets.add("PW", password);
        secrets.keep_readable("orders");
        let output = format!("AUTH {password}; bad login: {password}; SELECT 1 FROM orders");
        let text = format!("orders-1 of orders printed `{}`", secrets.mask(&output));
        secrets.mask_where(&text, true).into_owned()
    };
    assert_eq!(report("orders"), report("x9Kq27fLm0"));
}

#[test]
fn a_command_has_secrets_only_where_it_sets_one() {
    let found = |file: &str| {
        let mut secrets = Secrets::new();
        secrets.add_file(file);
        secrets.all.first().map(|it| it.value.clone())
    };
    for file in [
        "a = ['run', '--password', 'pear']",
        "a = ['run', '--api-key=pear']",
        "a = ['env', 'PGPASSWORD=pear', 'psql']",
        "a = 'GH_TOKEN=pear run'",
        "a = 'redis-cli -h redis -a pear ping'",
        "a = ['mysql', '-uroot', '-ppear']",
        "a = 'psql postgres://me:pear@db/shop'",
        r#"a = 'psql "host=db password=pear"'"#,
        r#"a = "CREATE USER me PASSWORD 'pear'""#,
        r#"a = "CREATE USER me IDENTIFIED BY 'pear'""#,
        r#"ready.ask = "AUTH pear\r\n""#,
        r#"files.conf = "port 1\nrequirepass pear\n""#,
        "options.login.password = 'pear'",
        r#"invalid = ["--requirepass", "pear""#,
    ] {
        assert_eq!(found(file).as_deref(), Some("pear"), "{file}");
    }
    for file in [
        "a = ['run', '--key', 'jobs', '--password', '$PW', '--no-password', 'shop', 'app2024']",
        r#"a = "UPDATE t SET token = token + 1 WHERE key='jobs' AND password = $1""#,
        "a = ['java', '-XX:+UseSerialGC', 'org.HTTPWorker', '--password-file', 'pw.txt', '-p', '80']",
        "name = 'password: unique'",
        "a = 'mysql -e x && mkdir -p out'",
    ] {
        assert_eq!(found(file), None, "{file}");
    }
}

#[test]
fn ordinary_values_are_no_secrets() {
    let all = "FIXED=1,USE_TOKEN=true,TOKEN_TTL=3600,LOCK_KEY=jobs:lock,MODE=conditional,\
               QUEUE=sendMail2,URL=redis://redis:6379/1,LEASE=3600000ms,TITLE=Weekly key figures";
    for (name, value) in all.split(',').map(|it| it.split_once('=').unwrap()) {
        assert!(!is_secret(name, value), "{name}");
    }
}

proptest::proptest! {
    #[test]
    fn no_long_secret_survives(secret in "[a-c%\\\\é'+&]{6,14}", around in "[a-c%\\\\é' ]{0,9}") {
        let mut secrets = Secrets::new();
        secrets.add("X", &secret);
        assert!(!secrets.mask(&format!("{around}{secret}{around}")).contains(&secret));
    }
}
