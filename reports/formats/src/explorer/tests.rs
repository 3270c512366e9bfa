//! Tests that what can be seen of a model is what happens in it.

use super::*;
use locklab_contract::model::ModelSize;
use locklab_models::model_checks;
use locklab_scenarios::registry::Registry;

fn explorer(name: &str) -> Explorer {
    let checks = model_checks(&Registry::builtin().descriptions(), ModelSize::default());
    checks.iter().find(|one| one.protocol() == name).expect("it has a model").explorer()
}

/// The texts of a story in an answer, with their marks.
fn story(answer: &Value) -> Vec<(u64, String)> {
    let run = &answer["run"];
    let lines = run["runs"][0][1][1].as_array().expect("a story");
    let text = |line: &Value| {
        let said = &run["texts"][line[3].as_u64().expect("a number") as usize];
        (line[2].as_u64().expect("a mark"), format!("{} {}", line[1], said).replace('"', ""))
    };
    lines.iter().map(text).collect()
}

/// The way to a break is told as that of any run, with its picture, and what comes after it can be seen.
#[test]
fn a_way_is_a_story_and_goes_on_past_the_break() {
    let explorer = explorer("ttl-naive");
    let way = answer(&explorer, "/break/mutual-exclusion").expect("an answer");
    let choices: Vec<String> =
        way.as_array().expect("it breaks").iter().map(Value::to_string).collect();
    let found = answer(&explorer, &format!("/state/{}", choices.join("/"))).expect("a state");
    let told = story(&found);
    assert_eq!(told[0], (0, "c1 requests L1".to_owned()));
    let broken = told.iter().filter(|(mark, _)| *mark == 3);
    let broken: Vec<&String> = broken.map(|(_, text)| text).collect();
    assert_eq!(broken.len(), 1, "{told:?}");
    assert!(broken[0].contains("mutual-exclusion violated: c2 was granted L1 while"), "{told:?}");
    let drawn = &found["run"]["runs"][0][1][2];
    assert!(drawn[4].as_array().is_some_and(|messages| messages.len() > 3), "{drawn}");
    assert!(drawn[6].as_array().is_some_and(|beliefs| beliefs.len() == 2), "{drawn}");
    let next = found["next"].as_array().expect("what can happen next");
    assert!(!next.is_empty());
    let after = format!("/state/{}/0", choices.join("/"));
    assert_eq!(answer(&explorer, &after).expect("a state")["steps"], choices.len() + 1);
}

/// The explorer offers every step, also those that no search takes because something is broken.
#[test]
fn every_model_can_be_walked_through() {
    let checks = model_checks(&Registry::builtin().descriptions(), ModelSize::default());
    assert!(checks.len() > 20);
    let mut beyond = 0;
    for subject in checks {
        let explorer = subject.explorer();
        let (mut way, mut steps) = ("/state".to_owned(), 0);
        while steps < 12 {
            let found = answer(&explorer, &way).expect("a step that was offered");
            let next = found["next"].as_array().expect("steps").len();
            if next == 0 {
                break;
            }
            beyond += usize::from(story(&found).iter().any(|(mark, _)| *mark == 3));
            way += &format!("/{}", (steps * 7 + 3) % next);
            steps += 1;
        }
        assert!(steps > 2, "{} {}", subject.protocol(), subject.about());
    }
    assert!(beyond > 0, "no walk went on past a break");
}

#[test]
fn an_address_that_leads_nowhere_has_no_answer() {
    let explorer = explorer("ttl");
    for wrong in ["", "/", "/state/999", "/state/x", "/state/0/-1", "/break/x", "/break", "/x"] {
        assert_eq!(answer(&explorer, wrong), None, "{wrong}");
    }
}

#[test]
fn moments_are_steps() {
    let text = "c1 is granted L1 (c2 acquired it at 0.003 s) for 10 s, after (1.012 s)";
    let steps = "c1 is granted L1 (c2 acquired it at step 3) for 10 s, after (step 1012)";
    assert_eq!(run::with_steps(text), steps);
}
