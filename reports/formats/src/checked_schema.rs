//! Checks that the committed JSON Schemas match the types that generate them.

use schemars::Schema;
use std::path::Path;

/// A checked-in schema, read and compiled.
pub(crate) struct CheckedSchema {
    schemas: boon::Schemas,
    compiled: boon::SchemaIndex,
}

impl CheckedSchema {
    /// Reads the schema in this file of the crate, which must be the one that the types have.
    pub(crate) fn of(file: &str, schema: &Schema) -> Self {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(file);
        let schema = serde_json::to_string_pretty(schema).expect("a schema is JSON") + "\n";
        if std::env::var_os("LOCKLAB_REWRITE").is_some() {
            std::fs::write(&path, &schema).expect("it can be written");
        }
        let checked_in = std::fs::read_to_string(&path).unwrap_or_default();
        assert!(schema == checked_in, "run the tests with LOCKLAB_REWRITE=1 to write {path:?}");
        let schema = serde_json::from_str(&checked_in).expect("JSON");
        let (mut schemas, mut compiler) = (boon::Schemas::new(), boon::Compiler::new());
        compiler.add_resource("schema.json", schema).expect("a resource");
        let compiled = compiler.compile("schema.json", &mut schemas).expect("a schema");
        Self { schemas, compiled }
    }

    /// Returns true if a value is as the schema says.
    pub(crate) fn fits(&self, value: &serde_json::Value) -> bool {
        self.schemas.validate(value, self.compiled).is_ok()
    }
}

#[cfg(unix)]
#[test]
fn the_schema_that_is_checked_in_is_that_of_the_line_protocol() {
    let schema =
        CheckedSchema::of("schema/adapter-1.json", &locklab_driver::line_protocol::schema());
    let fits = |line: &str| schema.fits(&serde_json::from_str(line).expect("JSON"));
    assert!(fits(r#"{"id":2,"op":"acquire","lock":"L1","wait_ms":2000}"#));
    assert!(fits(r#"{"id":2,"result":"granted","token":7}"#));
    assert!(fits(r#"{"event":"lost","lock":"L1"}"#));
    assert!(!fits(r#"{"id":2,"result":"mine"}"#));
    assert!(!fits(r#"{"id":2,"op":"acquire","lock":"L1"}"#));
}

#[cfg(unix)]
#[test]
fn the_manual_matches_version_2_of_the_line_protocol() {
    use locklab_driver::line_protocol::v2;
    let schema = CheckedSchema::of("schema/adapter-2.json", &v2::schema());
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/reference/line-protocol.md");
    let page = std::fs::read_to_string(page).expect("the manual page");
    let examples = page.lines().filter_map(|it| it.strip_prefix("> ").or(it.strip_prefix("< ")));
    let examples: Vec<&str> = examples.collect();
    assert!(examples.len() > 10);
    for line in examples {
        assert!(schema.fits(&serde_json::from_str(line).expect("JSON")), "{line}");
    }
    assert!(!schema.fits(&serde_json::json!({ "id": 2, "result": "mine" })));
    let features = serde_json::to_value(v2::Features::default()).expect("JSON");
    for field in features.as_object().expect("an object").keys() {
        assert!(page.contains(&format!("`{field}`")), "`{field}` is not documented");
    }
}
