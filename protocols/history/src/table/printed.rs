//! The tables that psql, mysql, sqlite3 and similar programs print, and Markdown tables.
//!
//! They are rewritten line for line, so that line numbers stay those of the file.

use super::{HEADER_WITHIN, as_header};
use crate::columns::ColumnChoice;
use crate::json::Fields;
use crate::log::collector::Origin;
use crate::reading::Reading;
use crate::rows::Rows;
use crate::source::{SourceError, SourceHistory};
use crate::text::Text;

fn is_box(sign: char) -> bool {
    ('\u{2500}'..='\u{257f}').contains(&sign)
}

/// A horizontal line, such as `-------+------`.
fn is_rule(line: &str) -> bool {
    let is_stroke = |sign: char| "-=─━═".contains(sign);
    line.chars().all(|sign| "-=+|: \t".contains(sign) || is_box(sign))
        && line.chars().filter(|sign| is_stroke(*sign)).count() >= 3
}

/// Reads `(6 rows)`, `6 rows in set (0.00 sec)` and the like.
fn row_count(line: &str) -> Option<usize> {
    let (count, rest) = line.trim().trim_start_matches('(').split_once(' ')?;
    let rest = rest.strip_prefix("rows").or(rest.strip_prefix("row"))?;
    let endings = [")", " in set", " affected", " selected", "(s)"];
    count.parse().ok().filter(|_| endings.iter().any(|ending| rest.starts_with(ending)))
}

/// `-[ RECORD 1 ]---` in psql's expanded display, or `*** 1. row ***` in mysql's.
fn starts_record(line: &str) -> bool {
    let title = line.trim_matches(|sign: char| "-+* ".contains(sign) || is_box(sign));
    title.starts_with("[ RECORD ") || line.starts_with("***") && title.ends_with(". row")
}

/// Blanks the rules, row counts and what the client prints after them. Also returns the line of
/// the last row count, and the sum of all. Returns `None` for a text that has none of these.
pub(super) fn without_decoration(text: &dyn Text) -> Option<(String, Option<(usize, usize)>)> {
    let is_printed = |line: &str| is_rule(line) || row_count(line).is_some() || starts_record(line);
    let text = text.blocks().any(|block| block.lines().any(is_printed)).then(|| text.whole())?;
    let (mut plain, mut stated, mut is_after_table) = (String::new(), None, false);
    for (line, number) in text.lines().zip(1..) {
        let is_row = line.contains(['|', '│', '\t']) || line.matches([',', ';']).count() >= 4;
        if let Some(count) = row_count(line) {
            stated = Some((number, count + stated.map_or(0, |(_, sum)| sum)));
            is_after_table = true;
        } else if is_rule(line) {
            is_after_table = false;
            // Without bars, the rule is what shows the columns.
            plain += if line.trim().contains(' ') && !is_row { line } else { "" };
        } else if is_row || !is_after_table {
            plain += &line.replace(['│', '┃', '║'], "|");
        }
        plain.push('\n');
    }
    Some((plain, stated))
}

pub(super) fn has_records(text: &str) -> bool {
    text.lines().take(HEADER_WITHIN).any(starts_record)
}

/// Reads records that have one field on each line.
pub(super) fn parse_records(
    text: &str,
    reading: &mut Reading<'_>,
) -> Result<SourceHistory, SourceError> {
    let mut records: Vec<(usize, Fields<'_>)> = Vec::new();
    for (line, number) in text.lines().zip(1..) {
        if starts_record(line) {
            records.push((number, Fields(Vec::new())));
        } else if let Some((_, fields)) = records.last_mut()
            && let Some((name, value)) = line.trim().trim_matches('|').split_once(['|', ':'])
        {
            fields.0.push((name.trim().into(), value.trim().into()));
        }
    }
    let mut rows = Rows::default();
    for (line, record) in records {
        rows.push_record(line, record, &Origin::default(), reading).map_err(|it| it.at(line))?;
    }
    rows.finish(reading)
}

/// Returns the index of a header whose columns only spaces separate, the starts of the columns if a
/// rule shows them, and their number.
pub(super) fn find_spaced_header(
    text: &str,
    choices: &[ColumnChoice],
) -> Option<(usize, Vec<usize>, usize)> {
    let lines: Vec<&str> = text.lines().take(HEADER_WITHIN + 1).collect();
    (0..lines.len().min(HEADER_WITHIN)).find_map(|at| {
        let rule = lines.get(at + 1).filter(|next| is_rule(next));
        let starts = rule.map(|rule| column_starts(rule)).unwrap_or_default();
        let mut splits = splits(lines[at], &starts).into_iter();
        let count = splits.find(|cells| as_header(cells, choices).is_some())?.len();
        Some((at, starts, count))
    })
}

/// Puts bars between the columns of the header that [`find_spaced_header`] found.
pub(super) fn with_bars(
    text: &str,
    (start, starts, count): (usize, Vec<usize>, usize),
) -> Result<String, SourceError> {
    let row = |(at, line): (usize, &str)| {
        if at < start || line.trim().is_empty() || is_rule(line) {
            return Ok("\n".to_owned());
        }
        let cells = splits(line, &starts).into_iter().find(|cells| cells.len() == count);
        let message = "the row does not have one value for each column; export the table as CSV";
        let cells =
            cells.ok_or_else(|| SourceError { line: at + 1, message: message.to_owned() })?;
        Ok(format!(" {}\n", cells.join(" | ")))
    };
    text.lines().enumerate().map(row).collect()
}

/// The positions, in characters, at which the strokes of a rule begin.
fn column_starts(rule: &str) -> Vec<usize> {
    let pairs = [' '].into_iter().chain(rule.chars()).zip(rule.chars());
    pairs
        .enumerate()
        .filter(|(_, (left, sign))| *left == ' ' && *sign != ' ')
        .map(|it| it.0)
        .collect()
}

/// The ways to split a line: as the rule shows, or else at wide gaps or at every space.
fn splits<'a>(line: &'a str, starts: &[usize]) -> Vec<Vec<&'a str>> {
    if starts.is_empty() {
        let wide = line.split("  ").map(str::trim).filter(|cell| !cell.is_empty());
        return vec![wide.collect(), line.split_whitespace().collect()];
    }
    let offset = |at: &usize| line.char_indices().nth(*at).map_or(line.len(), |it| it.0);
    let bounds: Vec<usize> = starts.iter().map(offset).chain([line.len()]).collect();
    vec![bounds.windows(2).map(|bound| line[bound[0]..bound[1]].trim()).collect()]
}
