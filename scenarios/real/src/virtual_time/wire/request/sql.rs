//! Interprets SQL from the tokens of `sqlparser`. Its grammar rejects much that servers accept, such
//! as procedural blocks, but the tables of a statement always follow the same few keywords.

use super::{Access, EmptyReply, Request, SessionLock, durations};
use crate::virtual_time::wire::frame::{Dialect, Effect, Statement};
use sqlparser::dialect::{MySqlDialect, PostgreSqlDialect};
use sqlparser::keywords::Keyword as K;
use sqlparser::tokenizer::{Token, Tokenizer};
use std::collections::BTreeMap;
use std::time::Duration;

/// The statements that a connection has named with `PREPARE`.
pub(crate) type Prepared = BTreeMap<String, Vec<Term>>;

/// The resource that stands for all advisory and named locks.
pub(super) const LOCK: &str = "(lock)";

/// The built-in functions that clients call alone, and that change no data. So do those of PostgreSQL's `pg_` prefix.
#[rustfmt::skip]
const HARMLESS: [&str; 22] = [
    "clock_timestamp", "coalesce", "count", "current_database", "current_schema", "current_setting", "database",
    "exists", "extract", "generate_series", "is_free_lock", "is_used_lock", "json_each", "jsonb_array_elements",
    "last_insert_id", "now", "set_config", "to_regclass", "to_regtype", "unix_timestamp", "unnest", "version",
];

#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Term {
    /// In lower case.
    Word(String, K),
    Value(String),
    /// A parameter, from 0.
    Parameter(usize),
    Sign(Token),
}

fn terms(dialect: Dialect, text: &str) -> Option<Vec<Term>> {
    let tokens = match dialect {
        Dialect::Postgres => Tokenizer::new(&PostgreSqlDialect {}, text).tokenize(),
        Dialect::MySql => Tokenizer::new(&MySqlDialect {}, text).tokenize(),
    };
    let (mut all, mut unnumbered) = (Vec::new(), 0..);
    for token in tokens.ok()? {
        all.push(match token {
            Token::Whitespace(_) => continue,
            Token::Word(word) if matches!(word.keyword, K::TRUE | K::FALSE | K::NULL) => {
                Term::Value(word.value)
            }
            Token::Word(word) => Term::Word(word.value.to_lowercase(), word.keyword),
            Token::DollarQuotedString(block)
                if keyword(&all, all.len().wrapping_sub(1)) == K::DO =>
            {
                let inner = terms(dialect, &block.value)?;
                all.extend(inner.into_iter().filter(|it| *it != Term::Sign(Token::SemiColon)));
                continue;
            }
            Token::DollarQuotedString(text) => Term::Value(text.value),
            Token::Number(text, _)
            | Token::SingleQuotedString(text)
            | Token::DoubleQuotedString(text)
            | Token::EscapedStringLiteral(text)
            | Token::NationalStringLiteral(text)
            | Token::HexStringLiteral(text) => Term::Value(text),
            Token::Placeholder(name) => {
                match name.strip_prefix('$').and_then(|it| it.parse::<usize>().ok()) {
                    Some(number) => Term::Parameter(number.saturating_sub(1)),
                    None => Term::Parameter(unnumbered.next()?),
                }
            }
            sign => Term::Sign(sign),
        });
    }
    Some(all)
}

fn keyword(terms: &[Term], at: usize) -> K {
    if let Some(Term::Word(_, keyword)) = terms.get(at) { *keyword } else { K::NoKeyword }
}

fn is_sign(terms: &[Term], at: usize, sign: &Token) -> bool {
    matches!(terms.get(at), Some(Term::Sign(own)) if own == sign)
}

fn values(terms: &[Term]) -> impl Iterator<Item = &String> {
    terms.iter().filter_map(|it| if let Term::Value(value) = it { Some(value) } else { None })
}

fn bind(terms: &[Term], parameters: &[String]) -> Vec<Term> {
    let bound = |term: &Term| match term {
        Term::Parameter(index) => Term::Value(parameters.get(*index).cloned().unwrap_or_default()),
        other => other.clone(),
    };
    terms.iter().map(bound).collect()
}

pub(super) fn request(
    dialect: Dialect,
    statements: &[Statement],
    now: Duration,
    prepared: &mut Prepared,
) -> Request {
    let mut all = Request::new("", Effect::Chatter);
    (all.is_on_tables, all.empty_reply) = (true, EmptyReply::Unchanged);
    for Statement { text, parameters } in statements {
        let Some(terms) = terms(dialect, text) else {
            (all.effect, all.empty_reply) = (Effect::Change, EmptyReply::Unknown);
            continue;
        };
        for terms in terms.split(|it| *it == Term::Sign(Token::SemiColon)) {
            let bound = match terms {
                [Term::Word(_, K::PREPARE), Term::Word(name, _), rest @ ..] => {
                    let body =
                        rest.iter().skip_while(|it| !matches!(it, Term::Word(_, K::AS))).skip(1);
                    prepared.extend(
                        Some((name.clone(), Vec::from_iter(body.cloned())))
                            .filter(|it| !it.1.is_empty()),
                    );
                    continue;
                }
                [Term::Word(_, K::EXECUTE), Term::Word(name, _), rest @ ..]
                    if prepared.contains_key(name) =>
                {
                    bind(&prepared[name], &Vec::from_iter(values(&bind(rest, parameters)).cloned()))
                }
                _ => bind(terms, parameters),
            };
            add(&mut all, statement(&bound, now));
        }
    }
    if all.verb.is_empty() {
        "(no statement)".clone_into(&mut all.verb);
    }
    all
}

/// Adds a statement to its batch, which gets the verb of the first with the strongest effect.
fn add(all: &mut Request, one: Request) {
    all.is_commit |= one.is_commit;
    if one.effect < all.effect || all.verb.is_empty() {
        (all.verb, all.effect) = (one.verb, one.effect.min(all.effect));
    }
    if one.effect == Effect::Chatter {
        return;
    }
    if one.effect == Effect::Change {
        all.empty_reply = all.empty_reply.min(one.empty_reply);
    }
    if !all.program.contains(&one.program) {
        all.program += &one.program;
    }
    for access in one.accesses {
        all.accesses.extend(Some(access).filter(|it| !all.accesses.contains(it)));
    }
    all.values.extend(one.values);
    all.selectors.extend(one.selectors);
    all.leases.extend(one.leases);
    all.long_timeout = all.long_timeout.max(one.long_timeout);
    all.lock = one.lock.or(all.lock.take());
    all.is_claim |= one.is_claim;
    all.is_cumulative |= one.is_cumulative;
    all.changes_schema |= one.changes_schema;
}

fn statement(terms: &[Term], now: Duration) -> Request {
    let Some(Term::Word(verb, first)) = terms.iter().find(|it| matches!(it, Term::Word(..))) else {
        return Request::new("", Effect::Chatter);
    };
    let mut request = Request::new(&verb.to_uppercase(), Effect::Change);
    match first {
        K::COMMIT | K::END => {
            return Request { effect: Effect::Chatter, is_commit: true, ..request };
        }
        K::BEGIN
        | K::START
        | K::ROLLBACK
        | K::ABORT
        | K::SAVEPOINT
        | K::RELEASE
        | K::SET
        | K::RESET
        | K::SHOW
        | K::USE
        | K::DEALLOCATE
        | K::DISCARD
        | K::UNLISTEN => return Request { effect: Effect::Chatter, ..request },
        K::SELECT | K::WITH | K::VALUES | K::LISTEN | K::EXPLAIN | K::DESCRIBE | K::FETCH => {
            request.effect = Effect::Read
        }
        K::INSERT | K::UPDATE | K::DELETE | K::MERGE | K::REPLACE => {
            request.empty_reply = EmptyReply::Unchanged
        }
        K::CREATE | K::ALTER | K::DROP | K::GRANT | K::COMMENT => request.changes_schema = true,
        _ => request.empty_reply = EmptyReply::Unknown,
    }
    request.accesses = tables(terms);
    if request.effect == Effect::Read && request.accesses.iter().any(|it| it.is_write) {
        (request.effect, request.empty_reply) = (Effect::Change, EmptyReply::Unknown);
    }
    if !request.changes_schema {
        calls(terms, &mut request);
        let seconds = intervals(terms, now).into_iter();
        request.leases = seconds.clone().filter_map(durations::lease).collect();
        request.long_timeout = seconds.filter_map(durations::long_timeout).max();
    }
    let has = |wanted: &[K]| (0..terms.len()).any(|at| wanted.contains(&keyword(terms, at)));
    let locks_rows = *first == K::SELECT && has(&[K::FOR]) && has(&[K::UPDATE, K::SHARE]);
    let takes = *first != K::INSERT
        && (has(&[K::RETURNING]) || !request.leases.is_empty())
        && request.effect == Effect::Change;
    request.is_claim |= locks_rows || takes || has(&[K::NOTHING, K::IGNORE, K::SKIP]);
    request.is_cumulative = *first == K::INSERT || *first == K::WITH && has(&[K::INSERT]);
    // Pools check a connection with a constant, such as `SELECT 1`.
    if *first == K::SELECT
        && request.accesses.is_empty()
        && !terms.contains(&Term::Sign(Token::LParen))
    {
        request.effect = Effect::Chatter;
    }
    let is_lock = request.accesses.iter().any(|it| it.name == LOCK);
    let condition = (0..terms.len()).find(|at| is_lock || keyword(terms, *at) == K::WHERE);
    Request {
        selectors: values(&terms[condition.unwrap_or(terms.len())..]).cloned().collect(),
        program: skeleton(terms, &request.accesses),
        values: values(terms).cloned().collect(),
        ..request
    }
}

/// The last part of the qualified name at a position, and the position after it.
fn name(terms: &[Term], mut at: usize) -> Option<(&str, usize)> {
    while is_sign(terms, at + 1, &Token::Period) {
        at += 2;
    }
    if let Term::Word(name, _) = terms.get(at)? { Some((name, at + 1)) } else { None }
}

fn tables(terms: &[Term]) -> Vec<Access> {
    let mut all = Vec::new();
    for at in 0..terms.len() {
        let is_write = match (keyword(terms, at.wrapping_sub(1)), keyword(terms, at)) {
            (K::FOR | K::KEY | K::DO | K::ON, K::UPDATE) | (K::DISTINCT, K::FROM) => continue,
            (K::DELETE, K::FROM) | (_, K::INTO | K::UPDATE | K::TABLE | K::TRUNCATE | K::COPY) => {
                true
            }
            (_, K::FROM | K::JOIN) => false,
            _ => continue,
        };
        let is_filler = |at: &usize| {
            matches!(
                keyword(terms, *at),
                K::ONLY | K::IF | K::NOT | K::EXISTS | K::IGNORE | K::LATERAL | K::TABLE
            )
        };
        let mut next = (at + 1..terms.len()).find(|it| !is_filler(it));
        while let Some((name, end)) = next.and_then(|it| name(terms, it)) {
            // `SELECT ... INTO @name` sets a variable of the session.
            if !name.starts_with('@') && (is_write || !is_sign(terms, end, &Token::LParen)) {
                all.push(Access { name: name.to_owned(), is_write });
            }
            // A further table can follow an alias.
            let is_word =
                |at: &usize| matches!(terms.get(*at), Some(Term::Word(_, K::NoKeyword | K::AS)));
            next = (end..)
                .find(|it| !is_word(it))
                .filter(|it| is_sign(terms, *it, &Token::Comma))
                .map(|it| it + 1);
        }
    }
    all
}

/// Whether the arguments of a call, from their opening parenthesis on, use a column. The statement then
/// does not show which lock it takes.
fn has_column_argument(terms: &[Term]) -> bool {
    let mut depth = 0;
    let mut is_type = false;
    for (at, term) in terms.iter().enumerate() {
        match term {
            Term::Sign(Token::LParen) => depth += 1,
            Term::Sign(Token::RParen) if depth <= 1 => break,
            Term::Sign(Token::RParen) => depth -= 1,
            Term::Word(_, word) if *word != K::AS && *word != K::SELECT && !is_type => {
                let is_call =
                    name(terms, at).is_some_and(|it| is_sign(terms, it.1, &Token::LParen));
                if !is_call {
                    return true;
                }
            }
            _ => {}
        }
        is_type = matches!(term, Term::Sign(Token::DoubleColon) | Term::Word(_, K::AS));
    }
    false
}

/// Adds the effects of functions. One that the application has defined may change anything.
fn calls(terms: &[Term], request: &mut Request) {
    let has_tables = !request.accesses.is_empty();
    for at in 0..terms.len() {
        let Some((function, end)) =
            name(terms, at).filter(|it| is_sign(terms, it.1, &Token::LParen))
        else {
            continue;
        };
        // In `EXTRACT(epoch FROM max(at))`, no source of rows follows.
        let is_extract = keyword(terms, at.wrapping_sub(4)) == K::EXTRACT;
        let before = if is_extract { K::NoKeyword } else { keyword(terms, at.wrapping_sub(1)) };
        let is_lock =
            function.contains("advisory") || ["get_lock", "release_lock"].contains(&function);
        let resource = if is_lock && function.contains("xact") {
            // Like a lock on rows, it leaves nothing behind.
            request.is_claim = true;
            request.accesses.push(Access { name: LOCK.to_owned(), is_write: false });
            continue;
        } else if is_lock && end == at + 1 {
            // The second argument of `GET_LOCK` is a timeout.
            let arguments = values(&terms[end..]).take(if function == "get_lock" { 1 } else { 2 });
            let lock = Vec::from_iter(arguments.cloned()).join(" ");
            let is_release = function.contains("unlock") || function == "release_lock";
            let is_exclusive = !function.ends_with("shared") && !function.ends_with("all");
            let used = if is_release { SessionLock::Release } else { SessionLock::Acquire };
            let is_known = is_exclusive && !has_column_argument(&terms[end..]);
            request.lock = is_known.then(|| used(lock));
            request.is_claim |= !is_release;
            if request.effect == Effect::Read {
                request.empty_reply = EmptyReply::Unchanged;
            }
            LOCK
        } else if function == "pg_notify"
            || (matches!(before, K::FROM | K::CALL) || before == K::SELECT && !has_tables)
                && !matches!(keyword(terms, end - 1), K::LATERAL | K::CAST | K::NOT | K::DISTINCT)
                && !function.starts_with("pg_")
                && !HARMLESS.contains(&function)
        {
            request.empty_reply = EmptyReply::Unknown;
            function
        } else {
            continue;
        };
        request.effect = Effect::Change;
        request.add_resource(resource.to_owned());
    }
}

/// The seconds of a statement's intervals, and those to its times in the future or to past times that it compares with.
fn intervals(terms: &[Term], now: Duration) -> Vec<f64> {
    let number = |at: usize| values(terms.get(at..=at)?).next()?.parse::<f64>().ok();
    let unit = |at: usize| {
        if let Term::Word(word, _) = terms.get(at)? { durations::unit(word) } else { None }
    };
    let seconds = |(at, term): (usize, &Term)| {
        let (Term::Value(value), before) = (term, at.wrapping_sub(1)) else { return None };
        let follows = |signs: &[Token]| signs.iter().any(|it| is_sign(terms, before, it));
        if keyword(terms, before) == K::INTERVAL {
            let factor = number(at.wrapping_sub(3))
                .filter(|_| is_sign(terms, at.wrapping_sub(2), &Token::Mul));
            let length =
                durations::with_unit(value).or_else(|| Some(number(at)? * unit(at + 1)?))?;
            Some(length * factor.unwrap_or(1.0))
        } else if follows(&[Token::RArrow]) {
            Some(number(at)? * unit(at.wrapping_sub(2))?)
        } else if follows(&[Token::Plus, Token::Minus])
            || keyword(terms, at + 2) == K::INTERVAL && number(at).is_none()
        {
            durations::with_unit(value)
        } else {
            durations::until(value, now)
                .map(|it| if follows(&[Token::Lt, Token::LtEq]) { it.abs() } else { it })
        }
    };
    terms.iter().enumerate().filter_map(seconds).collect()
}

/// The statement without its values and the lengths of its lists. Generated aliases lose their numbers.
fn skeleton(terms: &[Term], tables: &[Access]) -> String {
    let mut text = String::new();
    for (at, term) in terms.iter().enumerate() {
        match term {
            Term::Word(..) if is_sign(terms, at.wrapping_sub(1), &Token::DoubleColon) => continue,
            Term::Word(word, _) if tables.iter().any(|it| it.name == *word) => text += word,
            Term::Word(word, _) => text.extend(word.chars().filter(|it| !it.is_ascii_digit())),
            Term::Sign(
                Token::Comma | Token::LParen | Token::RParen | Token::DoubleColon | Token::Minus,
            ) => continue,
            Term::Sign(sign) => text += &sign.to_string(),
            Term::Value(_) | Term::Parameter(_) if text.ends_with("? ") => continue,
            Term::Value(_) | Term::Parameter(_) => text.push('?'),
        }
        text.push(' ');
    }
    text
}
