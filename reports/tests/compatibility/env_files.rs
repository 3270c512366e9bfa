//! The files of variables in stored applications keep their values.

use crate::{FIFTH, SIXTH, fixture};
use locklab_real::application_test::env_file;
use serde_json::json;
use std::collections::BTreeMap;

#[test]
fn stored_env_files_keep_their_values() {
    let variables = json!({
        "NAME": "first", "ADDRESS": "toy://app:dummy-in-url@db", "WORDS": "one two three", "ORDER": "7"
    });
    for (release, file, expected) in [
        (FIFTH, "shop/first.env", json!({ "FIRST": "1", "BOTH": "first", "JOINED": "1 2" })),
        (FIFTH, "shop/second.env", json!({ "BOTH": "second" })),
        (FIFTH, "shop/jobs/payer.env", json!({ "ORDER": "7" })),
        (SIXTH, "container/other.env", json!({ "NAME": "second" })),
        (SIXTH, "container/raw.env", json!({ "RAW": "\"$NAME\"" })),
        (SIXTH, "container/variables.env", variables),
    ] {
        let (is_raw, mut read) = (file.ends_with("raw.env"), BTreeMap::new());
        env_file::read(&fixture(release, file), is_raw, &|_| None, &mut read).expect(file);
        assert_eq!(json!(read), expected, "{file}");
    }
}
