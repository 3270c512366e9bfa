use super::*;

/// A sort with the members 1 to 3, in which `square` is unknown for 3.
struct Numbers;

impl Abstraction for Numbers {
    fn members(&self, _: &str) -> Vec<u64> {
        vec![1, 2, 3]
    }

    fn apply(&self, function: &str, arguments: &[u64]) -> Value {
        match (function, arguments) {
            ("square", [number]) => (*number < 3).then_some(number * number).into(),
            ("colour", []) => "red".into(),
            _ => unreachable!("{function}"),
        }
    }
}

fn value(formula: &str) -> Value {
    let text = format!(
        "(declare-datatype Colour ((red) (green))) ; a comment with a ( and a |
         (define-fun below ((a Int) (b Int)) Bool (exists ((c Int)) (and (<= a c) (< c b))))
         (define-fun both ((a Bool) (b Bool)) Bool (and a b))
         (define-fun it () Bool {formula})"
    );
    Formulas::parse(text.leak()).apply("it", &[], &Numbers).expect("a definition")
}

#[test]
fn formulas_have_the_meaning_that_smt_lib_gives_them() {
    for (formula, truth) in [
        ("(<= 1 1 2)", true),
        ("(< 1 2 2)", false),
        ("(distinct colour green)", true),
        ("(= colour red green)", false),
        ("(=> (< 2 1) (< 2 1))", true),
        ("(=> (< 1 2) (< 2 1))", false),
        ("(= (ite (< 1 2) 4 5) (square 2))", true),
        ("(forall ((a Int)) (exists ((b Int)) (<= a b)))", true),
        ("(forall ((a Int)) (exists ((b Int)) (below a b)))", false),
        ("(exists ((b Int) (a Int)) (and (below a b) (= a 2) (= b 3)))", true),
        ("(forall ((a Int)) (both (< 0 a) (exists ((b Int)) (= a b))))", true),
    ] {
        assert_eq!(value(formula), Value::Bool(truth), "{formula}");
    }
}

#[test]
fn unknown_propagates_unless_a_known_operand_decides_the_result() {
    assert_eq!(value("(forall ((a Int)) (<= a (square a)))"), Value::Unknown);
    assert_eq!(value("(not (= (square (square 3)) 1))"), Value::Unknown);
    assert_eq!(value("(and (= (square 3) 9) (< 2 1))"), Value::Bool(false));
    assert_eq!(value("(or (= (square 3) 9) (< 1 2))"), Value::Bool(true));
}

#[test]
fn the_first_false_rule_is_named() {
    let rules = Formulas::parse(
        "(assert (! (= (square 3) 0) :named |unknown|))
         (assert (< 2 1))
         (assert (! (< (square 2) 2) :named |a square (of 2) is smaller|))
         (assert (! (< 2 1) :named |second|))",
    );
    assert_eq!(rules.broken_rule(&Numbers), Some("a square (of 2) is smaller"));
}

#[test]
fn coverage_omits_false_premises_and_unevaluated_branches() {
    let rules: &Formulas = Box::leak(Box::new(Formulas::parse(
        "(declare-datatype Colour ((red) (green)))
         (define-fun small ((a Int)) Bool (or (< a 3) (= a 3) (= a 1)))
         (assert (! (forall ((a Int)) (=> (< 0 a) (small a))) :named |all are small|))
         (assert (! (=> (= colour green) (< 1 2)) :named |green is fine|))
         (assert (! (= 1 (ite (= colour red) 1 2)) :named |red is first|))",
    )));
    let coverage = Coverage::default();
    let total = Coverage::default();
    total.add(&coverage);
    assert_eq!(total.missed(), None);
    assert_eq!(rules.broken_rule_covering(&Numbers, &coverage), None);
    total.add(&coverage);
    assert_eq!(
        Vec::from_iter(total.missed().unwrap().iter().map(ToString::to_string)),
        [
            "`(= a 1)` in \"small\"",
            "`(= colour green)` in \"green is fine\"",
            "`2` in \"red is first\""
        ]
    );
}
