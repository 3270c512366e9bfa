//! Reads the part of SMT-LIB that the specifications use. They are part of the source code, so
//! anything else is a bug, and panics.

use super::coverage::Case;
use super::formulas::{Formulas, Term, Value};
use std::collections::BTreeMap;

#[derive(Debug)]
enum Expression {
    Atom(&'static str),
    List(Vec<Expression>),
}

use Expression::{Atom, List};

impl Expression {
    fn text(&self) -> String {
        match self {
            Atom(name) => (*name).to_owned(),
            List(list) => format!("({})", Vec::from_iter(list.iter().map(Self::text)).join(" ")),
        }
    }
}

/// Parses text into S-expressions, and strips the bars from quoted symbols.
fn expressions(mut text: &'static str) -> Vec<Expression> {
    let mut open = vec![Vec::new()];
    while let Some(first) = text.chars().next() {
        let through = |end| text[1..].find(end).map_or(text.len(), |at| at + 2);
        let (length, done) = match first {
            '(' => {
                open.push(Vec::new());
                (1, None)
            }
            ')' => (1, open.pop().map(List)),
            ';' => (through('\n'), None),
            '|' | '"' => (through(first), Some(Atom(&text[1..through(first) - 1]))),
            _ if first.is_whitespace() => (first.len_utf8(), None),
            _ => {
                let end = text.find(|it: char| it.is_whitespace() || "();".contains(it));
                let length = end.unwrap_or(text.len());
                (length, Some(Atom(&text[..length])))
            }
        };
        open.last_mut().expect("balanced parentheses").extend(done);
        text = &text[length..];
    }
    assert_eq!(open.len(), 1, "unbalanced parentheses");
    open.remove(0)
}

/// Returns the name and the sort in a declaration such as `(v Server)`.
fn binding(declaration: &Expression) -> (&'static str, &'static str) {
    match declaration {
        List(pair) if let [Atom(name), Atom(sort)] = pair[..] => (name, sort),
        _ => panic!("{declaration:?} does not declare a variable"),
    }
}

/// The names that are in scope, and the cases so far.
#[derive(Default)]
struct Scope {
    definitions: BTreeMap<&'static str, usize>,
    constructors: Vec<&'static str>,
    variables: Vec<&'static str>,
    /// The name of the current rule or definition.
    current: &'static str,
    cases: Vec<Case>,
}

pub(super) fn parse(text: &'static str) -> Formulas {
    let (mut scope, mut definitions, mut rules) = (Scope::default(), Vec::new(), Vec::new());
    for command in expressions(text) {
        let List(command) = command else { panic!("{command:?} is not a command") };
        match &command[..] {
            [Atom("declare-datatype"), _, List(constructors)] => {
                scope.constructors.extend(constructors.iter().map(|it| match it {
                    List(name) if let [Atom(name)] = name[..] => name,
                    _ => panic!("{it:?} has fields"),
                }));
            }
            [Atom("define-fun"), Atom(name), List(parameters), _, body] => {
                scope.variables = parameters.iter().map(|it| binding(it).0).collect();
                scope.current = name;
                definitions.push((*name, scope.term(body)));
                scope.definitions.insert(name, definitions.len() - 1);
                scope.variables.clear();
            }
            [Atom("assert"), List(named)]
                if let [Atom("!"), rule, Atom(":named"), Atom(name)] = &named[..] =>
            {
                scope.current = name;
                rules.push((*name, scope.term(rule)));
            }
            // Declarations, and queries for the solver.
            _ => {}
        }
    }
    Formulas { definitions, rules, cases: scope.cases }
}

impl Scope {
    /// Registers a term as a coverage case, labelled with the text of `description`.
    fn case(&mut self, term: Term, description: &Expression) -> Term {
        self.cases.push(Case { of: self.current, formula: description.text() });
        Term::Case(self.cases.len() - 1, Box::new(term))
    }

    fn cases(&mut self, terms: Vec<Term>, expressions: &[Expression]) -> Vec<Term> {
        terms.into_iter().zip(expressions).map(|(term, it)| self.case(term, it)).collect()
    }

    fn term(&mut self, expression: &Expression) -> Term {
        let (name, rest) = match expression {
            Atom(name) => (*name, &[][..]),
            List(list) if let [Atom(name), rest @ ..] = &list[..] => (*name, rest),
            List(_) => panic!("{expression:?} is not a term"),
        };
        let not = |term| Term::Not(Box::new(term));
        if let ("forall" | "exists", [List(variables), body]) = (name, rest) {
            let (names, sorts): (Vec<_>, Vec<_>) = variables.iter().map(binding).unzip();
            self.variables.extend(names);
            let body = self.term(body);
            self.variables.truncate(self.variables.len() - sorts.len());
            let for_all =
                |body| sorts.iter().rfold(body, |it, sort| Term::ForAll(sort, Box::new(it)));
            return if name == "forall" { for_all(body) } else { not(for_all(not(body))) };
        }
        let mut terms = Vec::from_iter(rest.iter().map(|it| self.term(it)));
        match (name, terms.len()) {
            ("not", 1) => not(terms.remove(0)),
            ("and", _) => Term::And(terms),
            ("or", _) => Term::Or(self.cases(terms, rest)),
            ("=>", 2) => Term::Or(vec![not(self.case(terms.remove(0), &rest[0])), terms.remove(0)]),
            ("ite", 3) => {
                let branches = self.cases(terms.split_off(1), &rest[1..]);
                Term::IfThenElse(terms.into_iter().chain(branches).collect())
            }
            ("=", _) => Term::Chain(|a, b| a == b, terms),
            ("distinct", 2) => Term::Chain(|a, b| a != b, terms),
            ("<", _) => Term::Chain(|a, b| a < b, terms),
            ("<=", _) => Term::Chain(|a, b| a <= b, terms),
            _ if let Ok(number) = name.parse() => Term::Literal(Value::Number(number)),
            _ if let Some(place) = self.variables.iter().rposition(|it| *it == name) => {
                Term::Variable(place)
            }
            _ if self.constructors.contains(&name) => Term::Literal(Value::Name(name)),
            _ if let Some(place) = self.definitions.get(name) => Term::Defined(*place, terms),
            _ => Term::Declared(name, terms),
        }
    }
}
