//! The conclusions from a table of limits, and its rows for the algorithm families.

use super::wording::cells;
use locklab_limits::advice::{
    AlgorithmLimits, FaultOutcome, LimitTable, LockLimits, Safety, TokenKind,
};
use locklab_limits::wording::{duration, list};
use locklab_text::terminal::TextStyle;

/// One conclusion from a table.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Takeaway {
    /// The conclusion in one sentence.
    pub(crate) headline: String,
    /// The locks that it concerns, and its conditions.
    pub(crate) detail: String,
}

/// Returns the short answer: which locks are safe without fencing, which with it, and what
/// sets the limits.
pub(crate) fn takeaways(table: &LimitTable) -> [Takeaway; 3] {
    let timeouts = Takeaway {
        headline: "If duplicate work is harmless, choose by timeout.".to_owned(),
        detail: "The pause limit follows from a lock's lease and renewal interval, not from its \
                 design. A longer lease tolerates longer pauses and delays takeover."
            .to_owned(),
    };
    [without_fencing(table), with_fencing(table), timeouts]
}

fn without_fencing(table: &LimitTable) -> Takeaway {
    let (mut safe, mut limited, mut unsafe_locks) = (Vec::new(), Vec::new(), 0);
    for limits in &table.products {
        let role = if limits.per_operation { "" } else { " (one long-lived worker)" };
        match limits.safety() {
            Safety::Safe { .. } => safe.push((limits.per_operation, limits.lock.clone() + role)),
            Safety::SafeUpTo { pause_ms, .. } => {
                limited.push(format!("{} ({})", limits.lock, duration(pause_ms)));
            }
            Safety::Unsafe { .. } => unsafe_locks += 1,
            Safety::NotTested { .. } => {}
        }
    }
    let headline = match safe.iter().any(|(per_operation, _)| *per_operation) {
        true => "Without fencing, only a lock that never expires showed no violation.",
        false => "Without fencing, every per-operation lock here can fail at some timing.",
    };
    let total = table.products.len();
    let sentences = [
        (unsafe_locks > 0).then(|| {
            format!("{unsafe_locks} of {total} can have two holders even without a long pause.")
        }),
        labelled("No violation found up to a pause limit", limited),
        labelled("No pause limit", safe.into_iter().map(|(_, name)| name).collect()),
    ];
    Takeaway { headline: headline.to_owned(), detail: paragraph(sentences) }
}

fn with_fencing(table: &LimitTable) -> Takeaway {
    let names = |matches: fn(&LockLimits) -> bool| -> Vec<String> {
        table.products.iter().filter(|one| matches(one)).map(|one| one.lock.clone()).collect()
    };
    let safe = names(|one| matches!(one.with_fencing, Some(Safety::Safe { .. })));
    let lossy = names(|one| {
        one.token == TokenKind::Token && matches!(one.with_fencing, Some(Safety::Unsafe { .. }))
    });
    let row_locks = names(|one| one.token == TokenKind::Transaction);
    let headline = match safe.len() {
        0 => "Fencing makes none of these locks safe.".to_owned(),
        1 => "With fencing, one is safe at any timing.".to_owned(),
        count => format!("With fencing, {count} are safe at any timing."),
    };
    let condition = "The storage must reject stale tokens on reads and writes";
    let sentences = [
        labelled(condition, safe),
        labelled(
            "For data in the lock's own database, use a row lock; an asynchronous failover can \
             still lose commits",
            row_locks,
        ),
        labelled("Tokens that can repeat", lossy),
    ];
    Takeaway { headline, detail: paragraph(sentences) }
}

/// Returns the table of algorithms: each row's heading, with one cell per family.
pub(crate) fn algorithm_rows(table: &LimitTable) -> Vec<(&'static str, Vec<(TextStyle, String)>)> {
    let row = |cell: &dyn Fn(&AlgorithmLimits) -> (TextStyle, String)| {
        table.algorithms.iter().map(cell).collect::<Vec<_>>()
    };
    let column = |index: usize| row(&|family| cells(&family.limits)[index].clone());
    let server_loss = |family: &AlgorithmLimits| match &family.limits.failover {
        FaultOutcome::Unsafe { .. } => (TextStyle::Bad, "unsafe".to_owned()),
        _ if family.outlives_a_server => (TextStyle::Good, "fails over".to_owned()),
        _ => (TextStyle::Notable, "stops granting".to_owned()),
    };
    vec![
        ("Simulated by", row(&|family| (TextStyle::Plain, family.limits.lock.clone()))),
        ("Servers", row(&|family| (TextStyle::Plain, family.limits.servers.to_string()))),
        ("Lease", column(0)),
        ("Longest pause", column(1)),
        ("Takeover", column(2)),
        ("Restart", column(3)),
        ("Partition", column(5)),
        ("Lead server lost", row(&server_loss)),
        ("Fencing", column(6)),
    ]
}

fn labelled(label: &str, names: Vec<String>) -> Option<String> {
    (!names.is_empty()).then(|| format!("{label}: {}.", list(names)))
}

fn paragraph(sentences: impl IntoIterator<Item = Option<String>>) -> String {
    sentences.into_iter().flatten().collect::<Vec<_>>().join(" ")
}
