//! Evaluates the formulas of an SMT-LIB file on concrete values.

#[cfg(test)]
mod tests;

use super::coverage::{Case, Coverage};
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

/// The value of a term. A member of a declared sort is a number that identifies it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Value {
    /// Something that the node cannot know, such as an entry that its snapshot has replaced. A
    /// formula that depends on it is unknown too, and a rule is broken only if it is false.
    Unknown,
    /// A truth value.
    Bool(bool),
    /// An integer, or a member of a declared sort.
    Number(u64),
    /// A constructor of an enumeration.
    Name(&'static str),
}

impl Value {
    fn truth(self) -> Option<bool> {
        if let Self::Bool(truth) = self { Some(truth) } else { None }
    }
}

impl From<bool> for Value {
    fn from(truth: bool) -> Self {
        Self::Bool(truth)
    }
}

impl From<u64> for Value {
    fn from(number: u64) -> Self {
        Self::Number(number)
    }
}

impl From<&'static str> for Value {
    fn from(name: &'static str) -> Self {
        Self::Name(name)
    }
}

impl<T: Into<Self>> From<Option<T>> for Value {
    fn from(known: Option<T>) -> Self {
        known.map_or(Self::Unknown, Into::into)
    }
}

/// Interprets the declared sorts and functions of a specification on real states.
pub trait Abstraction {
    /// Returns the members of a sort that a quantifier must try.
    fn members(&self, sort: &str) -> Vec<u64>;

    /// Applies a declared function or constant.
    fn apply(&self, function: &str, arguments: &[u64]) -> Value;
}

#[derive(Debug)]
pub(super) enum Term {
    Literal(Value),
    /// The position of a variable among those of its definition.
    Variable(usize),
    Declared(&'static str, Vec<Term>),
    Defined(usize, Vec<Term>),
    Not(Box<Term>),
    And(Vec<Term>),
    Or(Vec<Term>),
    IfThenElse(Vec<Term>),
    /// A relation between each term and the next.
    Chain(fn(Value, Value) -> bool, Vec<Term>),
    ForAll(&'static str, Box<Term>),
    /// A term that exercises the [`Case`] with this index, unless it is false or unknown.
    Case(usize, Box<Term>),
}

/// The definitions and the rules of an SMT-LIB file.
#[derive(Debug)]
pub struct Formulas {
    pub(super) definitions: Vec<(&'static str, Term)>,
    pub(super) rules: Vec<(&'static str, Term)>,
    pub(super) cases: Vec<Case>,
}

impl Formulas {
    /// Reads a file. Its rules are its assertions with a `:named` attribute.
    ///
    /// # Panics
    ///
    /// If the file is malformed.
    pub fn parse(text: &'static str) -> Self {
        super::parser::parse(text)
    }

    /// Returns the name of the first rule that is false.
    pub(crate) fn broken_rule(&self, abstraction: &dyn Abstraction) -> Option<&'static str> {
        self.first_false(Evaluator::new(self, abstraction, &[]))
    }

    /// Like [`broken_rule`](Self::broken_rule), and records the cases that are exercised.
    pub(super) fn broken_rule_covering(
        &'static self,
        abstraction: &dyn Abstraction,
        coverage: &Coverage,
    ) -> Option<&'static str> {
        let exercised = coverage.flags(&self.cases);
        self.first_false(Evaluator { exercised, ..Evaluator::new(self, abstraction, &[]) })
    }

    fn first_false(&self, mut evaluator: Evaluator<'_>) -> Option<&'static str> {
        let mut rules = self.rules.iter();
        rules.find(|(_, rule)| evaluator.truth(rule) == Some(false)).map(|(name, _)| *name)
    }

    /// Applies a defined function; `None` if there is no such definition.
    pub fn apply(&self, name: &str, arguments: &[u64], to: &dyn Abstraction) -> Option<Value> {
        let (_, body) = self.definitions.iter().find(|(defined, _)| *defined == name)?;
        Some(Evaluator::new(self, to, arguments).value(body))
    }
}

struct Evaluator<'a> {
    formulas: &'a Formulas,
    abstraction: &'a dyn Abstraction,
    stack: Vec<Value>,
    /// The position in `stack` of the first variable of the current definition.
    frame: usize,
    /// The values of the definitions without parameters that have been evaluated.
    constants: Vec<Option<Value>>,
    /// A flag for each case; empty if none are recorded.
    exercised: &'a [AtomicBool],
}

impl<'a> Evaluator<'a> {
    fn new(formulas: &'a Formulas, abstraction: &'a dyn Abstraction, arguments: &[u64]) -> Self {
        let mut stack = Vec::with_capacity(32);
        stack.extend(arguments.iter().copied().map(Value::Number));
        let constants = vec![None; formulas.definitions.len()];
        Self { formulas, abstraction, stack, frame: 0, constants, exercised: &[] }
    }

    /// Evaluates a term. Most terms are leaves, so those are handled inline.
    #[inline(always)]
    fn value(&mut self, term: &Term) -> Value {
        match term {
            Term::Literal(value) => *value,
            Term::Variable(place) => self.stack[self.frame + place],
            Term::Defined(place, _) if let Some(value) = self.constants[*place] => value,
            _ => self.compute(term),
        }
    }

    /// Evaluates a formula; `None` if it is unknown.
    #[inline(always)]
    fn truth(&mut self, term: &Term) -> Option<bool> {
        match term {
            Term::Defined(place, _) if let Some(value) = self.constants[*place] => value.truth(),
            _ => self.decide(term),
        }
    }

    fn compute(&mut self, term: &Term) -> Value {
        match term {
            Term::Literal(_) | Term::Variable(_) => self.value(term),
            Term::Declared(name, arguments) => self.declared(name, arguments),
            Term::Defined(place, arguments) => self.defined(*place, arguments),
            Term::IfThenElse(terms) => match self.truth(&terms[0]) {
                Some(truth) => self.value(&terms[if truth { 1 } else { 2 }]),
                None => Value::Unknown,
            },
            Term::Case(case, term) => {
                let value = self.value(term);
                if !matches!(value, Value::Bool(false) | Value::Unknown) {
                    self.exercise(*case);
                }
                value
            }
            Term::Not(_) | Term::And(_) | Term::Or(_) | Term::Chain(..) | Term::ForAll(..) => {
                self.decide(term).into()
            }
        }
    }

    fn decide(&mut self, term: &Term) -> Option<bool> {
        match term {
            Term::Not(term) => self.truth(term).map(|truth| !truth),
            Term::And(terms) => unless(false, terms.iter().map(|term| self.truth(term))),
            Term::Or(terms) => unless(true, terms.iter().map(|term| self.truth(term))),
            Term::Chain(relation, terms) => self.chain(*relation, terms),
            Term::ForAll(sort, body) => self.for_all(sort, body),
            Term::Case(case, term) => {
                let truth = self.truth(term);
                if truth == Some(true) {
                    self.exercise(*case);
                }
                truth
            }
            _ => self.compute(term).truth(),
        }
    }

    #[inline(never)]
    fn chain(&mut self, relation: fn(Value, Value) -> bool, terms: &[Term]) -> Option<bool> {
        let mut left = self.value(&terms[0]);
        let links = terms[1..].iter().map(|term| {
            let right = self.value(term);
            let left = std::mem::replace(&mut left, right);
            let is_known = !matches!((left, right), (Value::Unknown, _) | (_, Value::Unknown));
            is_known.then(|| relation(left, right))
        });
        unless(false, links)
    }

    #[inline(never)]
    fn for_all(&mut self, sort: &str, body: &Term) -> Option<bool> {
        let instances = self.abstraction.members(sort).into_iter().map(|member| {
            self.stack.push(Value::Number(member));
            let truth = self.truth(body);
            self.stack.pop();
            truth
        });
        unless(false, instances)
    }

    fn exercise(&self, case: usize) {
        // Loading before storing avoids contention between threads on flags that are already set.
        if let Some(flag) = self.exercised.get(case).filter(|flag| !flag.load(Relaxed)) {
            flag.store(true, Relaxed);
        }
    }

    fn declared(&mut self, name: &str, arguments: &[Term]) -> Value {
        let mut numbers = [0; 3];
        for (number, argument) in numbers.iter_mut().zip(arguments) {
            let Value::Number(value) = self.value(argument) else { return Value::Unknown };
            *number = value;
        }
        self.abstraction.apply(name, &numbers[..arguments.len()])
    }

    fn defined(&mut self, place: usize, arguments: &[Term]) -> Value {
        // An argument may bind its own variables, so evaluate all arguments before pushing any.
        let mut values = [Value::Unknown; 4];
        for (value, argument) in values.iter_mut().zip(arguments) {
            *value = self.value(argument);
        }
        let caller = std::mem::replace(&mut self.frame, self.stack.len());
        self.stack.extend(&values[..arguments.len()]);
        let value = self.value(&self.formulas.definitions[place].1);
        self.stack.truncate(std::mem::replace(&mut self.frame, caller));
        self.constants[place] = arguments.is_empty().then_some(value);
        value
    }
}

/// Evaluates a three-valued `or` (if `decisive` is true) or `and` (if it is false). Returns
/// `decisive` if any value equals it, otherwise unknown if any value is unknown, and otherwise its
/// opposite.
fn unless(decisive: bool, truths: impl Iterator<Item = Option<bool>>) -> Option<bool> {
    let mut result = Some(!decisive);
    for truth in truths {
        match truth {
            Some(truth) if truth == decisive => return Some(decisive),
            Some(_) => {}
            None => result = None,
        }
    }
    result
}
