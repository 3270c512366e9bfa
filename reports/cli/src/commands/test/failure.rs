//! The report of a test whose adapter, application or servers do not work.

use crate::error::CliError;
use locklab_real as real;
use locklab_test_report::{AdapterCheckRow, SCHEMA, SubjectKind, TestReport};
use std::path::Path;

/// Fails if the adapter or the server configuration does not exist.
pub(super) fn check_names(adapter: &str, server: Option<&str>) -> Result<(), CliError> {
    let is_no_file = |argument: &&str| !Path::new(argument).exists();
    Some(adapter).filter(is_no_file).map(real::adapter).transpose().map_err(CliError::asked)?;
    server.filter(is_no_file).map(real::recipe).transpose().map(drop).map_err(CliError::asked)
}

/// Returns a report with the error as a failed adapter check, so that CI shows its cause.
pub(super) fn report(adapter: &str, error: &CliError) -> TestReport {
    let name = real::adapter(adapter).map_or_else(|_| adapter.to_owned(), |it| it.about.name);
    let is_application = super::application::directory(adapter).is_some();
    let subject = if is_application { "application" } else { "adapter" };
    let check = AdapterCheckRow {
        name: format!("the {subject} and its servers start and respond"),
        problem: Some(error.to_string().trim_start_matches("error: ").to_owned()),
        is_fatal: true,
    };
    TestReport {
        schema: SCHEMA.to_owned(),
        subject: if is_application { SubjectKind::Application } else { SubjectKind::Library },
        lock: name.clone(),
        library: name,
        adapter_checks: vec![check],
        shards: Vec::from_iter(is_application.then_some(1)),
        shard_count: is_application.into(),
        ..TestReport::default()
    }
}
