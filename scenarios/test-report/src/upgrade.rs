//! Reads `locklab/test/1`, which stored much of its data in sentences, and the reports whose
//! signatures name no kind of fault.

use crate::accepted::name_of;
use crate::{
    Acceptance, Consequence, FAULT_KINDS, Harm, LimitKind, Pattern, Rule, SCHEMA, Signature,
    StoryLine, SubjectKind, TestFinding, TestReport, Variant,
};
use serde_json::{Value, json};
use std::collections::BTreeSet;

pub(crate) const VERSION_1: &str = "locklab/test/1";

const HARMS: [(&str, Harm); 4] = [
    ("too many holders", Harm::TwoHolders),
    ("tokens out of order", Harm::TokenOrder),
    ("the lock stays taken", Harm::StaysTaken),
    ("the process exits", Harm::Crash),
];

/// One or more of these were appended to the last fault of a finding.
const QUALIFIERS: [&str; 9] = [
    "after-release",
    "by-release",
    "by-renewal",
    "in-acquire",
    "in-release",
    "in-hold",
    "at-start",
    "when-shared",
    "again",
];

/// Names each warning by its first words, and gives the signatures of each finding the faults of its cases.
pub(crate) fn with_causes(mut report: TestReport) -> TestReport {
    report.warnings.0.iter_mut().for_each(|it| it.name = name_of(&it.text));
    // A restart was recorded as any other fault of a server.
    let kinds = |faults: &Vec<String>| {
        let has = |kind: &str| faults.iter().any(|it| it == kind);
        let is_among = |kind: &&str| has(kind) || *kind == "restart" && has("server");
        BTreeSet::from_iter(FAULT_KINDS.into_iter().filter(is_among))
    };
    for finding in &mut report.findings {
        let variants = finding.variants.iter().map(|it| &it.faults);
        let cases = BTreeSet::from_iter(variants.chain([&finding.faults]).map(kinds));
        for Signature { name, traits } in std::mem::take(&mut finding.signatures) {
            finding.signatures.extend(cases.iter().map(|faults| Signature {
                name: Pattern { place: &name, faults: faults.clone() }.to_string(),
                traits: traits.clone(),
            }));
        }
    }
    report
}

pub(crate) fn from_version_1(text: &str) -> serde_json::Result<TestReport> {
    let mut report: TestReport =
        serde_json::from_value(with_new_keys(serde_json::from_str(text)?))?;
    if report.lease_ms == 0 && report.shard_count > 0 {
        report.subject = SubjectKind::Application;
        for (row, name) in report.guarantees.iter_mut().zip(&report.declares) {
            row.invariant = Some(name.clone());
        }
    }
    report.findings.iter_mut().for_each(upgrade_finding);
    for limit in &mut report.design_limits {
        if limit.assumption.contains("this deployment") {
            limit.kind = LimitKind::Deployment;
        } else if limit.guarantee == Rule::MutualExclusion
            && limit.assumption.starts_with("a holder")
        {
            limit.kind = LimitKind::Overrun;
        }
    }
    upgrade_warnings(&mut report);
    Ok(with_causes(report))
}

/// Gives the keys that version 2 requires their initial values.
fn with_new_keys(mut report: Value) -> Value {
    fn extend(object: &mut Value, keys: Value) {
        if let (Value::Object(object), Value::Object(keys)) = (object, keys) {
            object.extend(keys);
        }
    }
    fn items<'a>(report: &'a mut Value, key: &str) -> impl Iterator<Item = &'a mut Value> {
        report.get_mut(key).and_then(Value::as_array_mut).into_iter().flatten()
    }
    for finding in items(&mut report, "findings") {
        let rule = finding["guarantee"].clone();
        extend(finding, json!({ "rule": rule, "harms": [], "signatures": [], "variants": [] }));
    }
    for limit in items(&mut report, "design_limits") {
        extend(limit, json!({ "kind": LimitKind::Other }));
    }
    let keys = json!({
        "schema": SCHEMA, "subject": SubjectKind::Library,
        "accepted": [], "coverage": [], "inconclusive_reasons": [],
    });
    extend(&mut report, keys);
    report
}

fn upgrade_warnings(report: &mut TestReport) {
    for original in std::mem::take(&mut report.warnings.0) {
        let warning = &original.text;
        let accepted = warning.strip_prefix("accepted ").and_then(|it| it.split_once(": "));
        if let Some((name, reason)) = accepted.filter(|(name, _)| !name.contains(' ')) {
            report.accepted.push(Acceptance { name: name.to_owned(), reason: reason.to_owned() });
        } else if let Some(sentence) = warning.strip_prefix("coverage: ") {
            report.coverage.push(sentence.to_owned());
        } else if let Some(reason) = warning.strip_prefix("inconclusive: ") {
            report.inconclusive_reasons.push(reason.to_owned());
        } else {
            report.warnings.0.push(original);
        }
    }
    for row in &mut report.guarantees {
        let start = format!("{} was violated ", row.name());
        let warning = report.warnings.0.iter().find(|it| it.text.starts_with(&start));
        row.warning = warning.map(|it| name_of(&it.text));
    }
}

fn upgrade_finding(finding: &mut TestFinding) {
    upgrade_summary_and_faults(finding);
    for line in std::mem::take(&mut finding.story) {
        if take_remark(finding, &line).is_none() {
            finding.story.push(line);
        }
    }
}

/// A summary was `RULE: TEXT`, `invariant: "NAME": TEXT`, or only the text.
fn upgrade_summary_and_faults(finding: &mut TestFinding) {
    let prefix =
        finding.summary.split_once(": ").and_then(|(name, text)| Some((rule(name)?, text)));
    if let Some((rule, text)) = prefix.filter(|(rule, _)| *rule > Rule::Fairness) {
        let (name, text) = match split_name(text).filter(|_| rule == Rule::Invariant) {
            Some((name, text)) => (Some(name), text),
            None => (None, text),
        };
        (finding.rule, finding.invariant, finding.summary) = (rule, name, text.to_owned());
    }
    let Some(last) = finding.faults.pop() else { return };
    finding.number = last.strip_prefix("cause-").and_then(|it| it.parse().ok());
    if finding.number.is_none() {
        let start = QUALIFIERS.iter().filter_map(|it| last.find(it)).min();
        let (kind, qualifier) = last.split_at(start.unwrap_or(last.len()));
        finding.qualifier = start.map(|_| qualifier.to_owned());
        finding.faults.extend((!kind.is_empty()).then(|| kind.trim_end_matches('-').to_owned()));
    }
}

fn rule(name: &str) -> Option<Rule> {
    serde_json::from_value(json!(name)).ok()
}

/// Splits `"NAME": TEXT`, whose name is a JSON string.
fn split_name(text: &str) -> Option<(String, &str)> {
    let mut values = serde_json::Deserializer::from_str(text).into_iter();
    let name = values.next()?.ok()?;
    Some((name, text[values.byte_offset()..].strip_prefix(": ")?))
}

/// Harms, signatures and variants were story lines without a node. Returns `None` for other lines.
fn take_remark(finding: &mut TestFinding, line: &StoryLine) -> Option<()> {
    let text = line.node.is_empty().then_some(&line.text)?;
    if let Some(text) = text.strip_prefix("harm: ") {
        let (name, evidence) = split_optional(text, ": ");
        let (_, harm) = HARMS.into_iter().find(|(known, _)| *known == name)?;
        finding.harms.push(Consequence { harm, evidence: evidence.map(str::to_owned) });
    } else if let Some(text) = text.strip_prefix("signature: ") {
        let (name, traits) = split_optional(text, "; or any part of: ");
        finding.add_signature(&Pattern::parse(name), traits);
    } else {
        finding.variants.push(variant(text.strip_prefix("also violates ")?)?);
    }
    Some(())
}

fn split_optional<'a>(text: &'a str, separator: &str) -> (&'a str, Option<&'a str>) {
    text.split_once(separator).map_or((text, None), |(first, rest)| (first, Some(rest)))
}

/// Parses `GUARANTEE (FAULTS): SUMMARY`, which may end with a replay command.
fn variant(text: &str) -> Option<Variant> {
    let (guarantee, text) = text.split_once(" (")?;
    let (faults, text) = text.split_once("): ")?;
    let with_replay = text.strip_suffix('`').and_then(|it| it.rsplit_once("; see `"));
    let (summary, replay) = with_replay.unwrap_or((text, ""));
    let mut finding = TestFinding::new(rule(guarantee)?, summary.to_owned());
    finding.faults = faults.split(", ").filter(|it| *it != "no fault").map(str::to_owned).collect();
    replay.clone_into(&mut finding.replay);
    upgrade_summary_and_faults(&mut finding);
    Some(finding.as_variant())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn finding(faults: &[&str], summary: &str, remarks: &[&str]) -> Value {
        let line = |text| json!({ "at": 0, "node": "", "kind": "detail", "text": text });
        json!({
            "guarantee": "no-leak", "faults": faults, "summary": summary, "lease_ms": 0,
            "found_after_seconds": 1.0, "found_after_runs": 3, "occurrences": 1, "reproducible": true,
            "story": Vec::from_iter(remarks.iter().map(line)), "replay": "",
        })
    }

    /// Returns the upgraded report as JSON, after checking that it can be read again.
    fn upgraded(keys: Value) -> (TestReport, Value) {
        let mut old = json!({
            "schema": VERSION_1, "lock": "a@b", "library": "a", "declares": ["leases"], "lease_ms": 2000,
            "shards": [1], "shard_count": 1, "seconds": 1.0, "adapter_checks": [],
            "suite": { "done": 1, "planned": 1 }, "boundaries": { "done": 0, "planned": 0 },
            "search_runs": 0, "inconclusive_runs": 0, "findings": [], "design_limits": [],
            "guarantees": [{ "guarantee": "no-leak", "exercised_runs": 1 }],
            "warnings": [], "interrupted": false,
        });
        old.as_object_mut()
            .unwrap()
            .extend(serde_json::from_value::<serde_json::Map<_, _>>(keys).unwrap());
        let report = TestReport::from_json(&old.to_string()).unwrap();
        assert_eq!(TestReport::from_json(&report.to_json()).unwrap(), report);
        let json = json!(report);
        (report, json)
    }

    #[test]
    fn the_remarks_and_prefixes_of_a_finding_become_fields() {
        let remarks = [
            "(2 messages not shown)",
            "harm: the lock stays taken: c2 waited: 3 s",
            "signature: stall, cold start; or any part of: no-leak, stall, cold start",
            "also violates token-order (no fault): clock-independent: 2 (old): 1; see `locklab replay x`",
        ];
        let old =
            finding(&["crash", "release-in-release-again"], "stall-bounded: c1: hangs", &remarks);
        let (report, json) = upgraded(json!({ "findings": [old] }));
        let (finding, json) = (&report.findings[0], &json["findings"][0]);
        assert_eq!(finding.id(), "stall-bounded-crash-release-in-release-again");
        assert_eq!((finding.story.len(), &*finding.summary), (1, "c1: hangs"));
        assert_eq!(finding.faults, ["crash", "release"]);
        assert_eq!(json["harms"], json!([{ "harm": "stays-taken", "evidence": "c2 waited: 3 s" }]));
        assert_eq!(
            finding.accepting_names(),
            ["stall, cold start", "stall, cold start, under crash"]
        );
        assert_eq!(finding.signatures[0].traits, ["no-leak", "stall", "cold start"]);
        let variant = json!({
            "guarantee": "token-order", "rule": "clock-independent", "faults": [],
            "summary": "2 (old): 1", "replay": "locklab replay x",
        });
        assert_eq!(json["variants"], json!([variant]));
    }

    #[test]
    fn a_report_without_a_lease_is_of_an_application() {
        let old = finding(&["data-loss", "cause-2"], r#"invariant: "a \": b": it failed"#, &[]);
        let keys = json!({ "lease_ms": 0, "declares": ["a \": b"], "findings": [old] });
        let (report, _) = upgraded(keys);
        let finding = &report.findings[0];
        assert!(report.is_of_application() && report.guarantees[0].is_violated_by(finding));
        assert_eq!((finding.number, &*finding.summary), (Some(2), "it failed"));
        assert_eq!(finding.id(), "a-b-after-data-loss-cause-2");
        assert!(!upgraded(json!({ "lease_ms": 0, "shard_count": 0 })).0.is_of_application());
    }

    #[test]
    fn the_prefixed_warnings_become_fields() {
        let violated = "no-leak was violated in a run that shows another bug first";
        let warnings = ["coverage: All.", "inconclusive: no time", "accepted x: y: z", violated];
        let (mut report, json) = upgraded(json!({ "warnings": warnings }));
        assert_eq!((&json["coverage"], &json["warnings"]), (&json!(["All."]), &json!([violated])));
        assert_eq!(report.why_inconclusive().as_deref(), Some("no time"));
        assert_eq!(report.reason_for("x"), Some("y: z"));
        let name = report.guarantees[0].warning.clone().unwrap();
        assert!(report.accept(&name, "known") && report.guarantees[0].warning.is_none());
    }
}
