//! CSV and TSV, as programs and spreadsheets write them, and the tables that database clients print.

mod printed;

use crate::columns::{ColumnChoice, Columns, Field, REQUIRED};
use crate::log::collector::Origin;
use crate::problem::Problem;
use crate::reading::Reading;
use crate::rows::Rows;
use crate::source::{SourceError, SourceHistory};
use crate::text::{Text, Window};
use crate::time::find_timestamp;
use csv::{Reader, ReaderBuilder, StringRecord};
use std::cmp::Reverse;

pub(crate) const DELIMITERS: [u8; 4] = *b",;\t|";

/// How many lines are searched for the header. Titles and comments may come before it.
const HEADER_WITHIN: usize = 30;

struct Header {
    line: usize,
    /// The byte offset of its line.
    offset: usize,
    delimiter: u8,
    columns: Columns,
}

pub(crate) fn parse(
    text: &dyn Text,
    reading: &mut Reading<'_>,
) -> Result<SourceHistory, SourceError> {
    let (plain, stated_rows) = printed::without_decoration(text).unzip();
    let plain = plain.as_deref();
    let text = plain.as_ref().map_or(text, |plain| plain);
    let (head, choices) = (text.head(HEADER_WITHIN + 1), &reading.options.columns);
    let source = match printed::has_records(&head) {
        true => printed::parse_records(&text.whole(), reading)?,
        false => match find_header(&head, choices) {
            Ok(header) => parse_rows(text, header, reading)?,
            Err(error) => {
                let header = printed::find_spaced_header(&head, choices).ok_or(error)?;
                let text = printed::with_bars(&text.whole(), header)?;
                parse_rows(&&*text, find_header(&text, choices)?, reading)?
            }
        },
    };
    let found = source.operations.len() + reading.skipped_rows;
    match stated_rows.flatten().filter(|(_, rows)| *rows != found) {
        None => Ok(source),
        Some((line, rows)) => {
            let message = format!(
                "the table should have {rows} rows, but has {found}; export it again, or delete \
                 the row count if you edited it"
            );
            Err(SourceError { line, message })
        }
    }
}

fn parse_rows(
    text: &dyn Text,
    Header { line, offset, delimiter, mut columns }: Header,
    reading: &mut Reading<'_>,
) -> Result<SourceHistory, SourceError> {
    let mut rows = Rows::default();
    let mut window = Window::until(text, |text| text.len() >= offset);
    if window.text()[..offset].contains(char::is_alphanumeric) {
        rows.source.notes.push(format!("skipped the text before the header on line {line}"));
    }
    window.advance(offset);
    let mut commas = DecimalCommas::default();
    try_for_each_record(window, line, delimiter, |line, record| {
        let mut cells: Vec<&str> = record.iter().map(unpadded).collect();
        let is_comment = cells.len() == 1 && cells[0].starts_with('#');
        if is_comment || cells.iter().all(|cell| cell.is_empty()) {
            return Ok(());
        }
        // Concatenated files repeat the header, possibly with the columns in another order.
        if cells.iter().eq(&columns.names) {
            return rows.accept_columns(&columns, reading).map_err(|it| it.at(line));
        }
        if let Some(other) = as_header(&cells, &reading.options.columns) {
            columns = other;
            return rows.accept_columns(&columns, reading).map_err(|it| it.at(line));
        }
        if cells.iter().skip(columns.names.len()).any(|cell| !cell.is_empty()) {
            let message = "the row has more fields than the header; quote a field that contains \
                           the separator";
            return Err(SourceError { line, message: message.to_owned() });
        }
        let first = if columns.has_events() { Field::Time } else { Field::Called };
        let positions = [first, Field::Returned].map(|field| columns.position(field));
        let plain = positions.map(|at| commas.plain_time(line, cells.get(at?)?));
        for (position, time) in positions.into_iter().flatten().zip(&plain) {
            match time {
                Some(time) => cells[position] = time,
                None => {
                    check_precision(cells.get(position).unwrap_or(&"")).map_err(|it| it.at(line))?
                }
            }
        }
        rows.push(line, &columns, &cells, &Origin::default(), reading).map_err(|it| it.at(line))
    })?;
    commas.check()?;
    rows.finish(reading)
}

/// Visits each record with its line, from the start of a window to the end of its text.
fn try_for_each_record(
    mut window: Window<'_>,
    mut first_line: usize,
    delimiter: u8,
    mut visit: impl FnMut(usize, &StringRecord) -> Result<(), SourceError>,
) -> Result<(), SourceError> {
    let mut record = StringRecord::new();
    loop {
        let text = window.text();
        let mut reader = reader(text, delimiter);
        let unfinished = loop {
            // The reader's position is before any blank lines that it is about to skip.
            let position = reader.position().clone();
            let start = &text[position.byte() as usize..];
            let blank_lines = start.len() - start.trim_start_matches('\n').len();
            let line = first_line - 1 + position.line() as usize + blank_lines;
            let at_line = |message| SourceError { line, message };
            let is_read = reader.read_record(&mut record).map_err(|it| at_line(it.to_string()))?;
            let rest = &text[reader.position().byte() as usize..];
            if rest.is_empty() && !window.is_last() {
                break position;
            }
            if !is_read {
                return Ok(());
            }
            if has_open_quote(&start[blank_lines..start.len() - rest.len()]) {
                return Err(at_line("a quotation mark is not closed".to_owned()));
            }
            visit(line, &record)?;
        };
        first_line += unfinished.line() as usize - 1;
        window.advance(unfinished.byte() as usize);
    }
}

pub(crate) fn reader(text: &str, delimiter: u8) -> Reader<&[u8]> {
    let mut builder = ReaderBuilder::new();
    builder.has_headers(false).flexible(true).delimiter(delimiter).from_reader(text.as_bytes())
}

/// Removes padding, and the quotation marks that padding hid from the CSV reader.
fn unpadded(cell: &str) -> &str {
    let cell = cell.trim();
    cell.strip_prefix('"').and_then(|cell| cell.strip_suffix('"')).unwrap_or(cell)
}

/// A quotation mark that is never closed would swallow the following rows.
fn has_open_quote(record: &str) -> bool {
    record.trim_end().contains('\n') && record.matches('"').count() % 2 == 1
}

fn columns_of(cells: &[&str], choices: &[ColumnChoice]) -> Columns {
    Columns::new(cells.iter().map(|cell| unpadded(cell).to_owned()).collect(), choices)
}

fn as_header(cells: &[&str], choices: &[ColumnChoice]) -> Option<Columns> {
    // This test is cheap and rules out every operation, because each has a time.
    let is_time = |cell: &&str| cell.bytes().filter(u8::is_ascii_digit).count() * 3 > cell.len();
    let is_chosen = |cell: &str| choices.iter().any(|it| it.is_for(cell));
    if cells.iter().any(|cell| is_time(cell) && !is_chosen(cell)) {
        return None;
    }
    Some(columns_of(cells, choices)).filter(|columns| columns.missing().is_empty())
}

/// Returns true if one of the first lines names at least two fields.
pub(crate) fn has_header(text: &dyn Text, choices: &[ColumnChoice]) -> bool {
    let text = &text.head(HEADER_WITHIN + 1);
    let is_header = |header: Header| header.columns.names.len() - header.columns.unread.len() >= 2;
    printed::has_records(text)
        || best_header(text, choices).is_some_and(is_header)
        || printed::find_spaced_header(text, choices).is_some()
}

fn best_header(text: &str, choices: &[ColumnChoice]) -> Option<Header> {
    let mut candidates = Vec::new();
    let mut offset = 0;
    for (index, line) in text.split_inclusive('\n').take(HEADER_WITHIN).enumerate() {
        // The line of a log can have commas and words such as `status`.
        let is_logged = line.contains("{\"") || find_timestamp(line).is_some();
        for delimiter in
            DELIMITERS.into_iter().filter(|it| !is_logged && line.as_bytes().contains(it))
        {
            if let Some(Ok(record)) = reader(line, delimiter).records().next() {
                let columns = columns_of(&record.iter().collect::<Vec<_>>(), choices);
                candidates.push(Header { line: index + 1, offset, delimiter, columns });
            }
        }
        offset += line.len();
        if candidates.iter().any(|header| header.columns.missing().is_empty()) {
            break;
        }
    }
    candidates.into_iter().min_by_key(|header| {
        (header.columns.missing().len(), header.line, Reverse(header.columns.names.len()))
    })
}

fn find_header(text: &str, choices: &[ColumnChoice]) -> Result<Header, SourceError> {
    let best = best_header(text, choices);
    let expected = "client,lock,action,called,returned,outcome";
    let Some(best) = best.filter(|header| header.columns.missing().len() < REQUIRED.len()) else {
        let message = format!(
            "unrecognized format: expected JSON, a Jepsen history, a log of lock events, or a table \
             with a header such as `{expected}`; map other column names with `--column \
             FIELD=COLUMN`, or describe a log's messages with `--event 'acquired=took {{lock}}'`"
        );
        return Err(SourceError { line: 1, message });
    };
    let not_found = choices.iter().find(|it| it.position(&best.columns.names).is_none());
    let message = match (not_found, &best.columns.missing()[..]) {
        (None, []) => return Ok(best),
        (Some(choice), _) => choice.not_found(&best.columns.names),
        (None, missing @ [first, ..]) => {
            let how = best.columns.how_to_map(first);
            format!("the header lacks `{}`: {how}", missing.join("`, `"))
        }
    };
    Err(SourceError { line: best.line, message })
}

/// Rejects a time such as `1.76761E+12`, which a spreadsheet has rounded. Rounding makes all
/// operations concurrent, which would hide violations.
fn check_precision(time: &str) -> Result<(), Problem> {
    let Some((mantissa, exponent)) = time.split_once(['e', 'E']) else { return Ok(()) };
    let digits = mantissa.bytes().filter(u8::is_ascii_digit).count();
    match exponent.parse::<usize>() {
        Ok(exponent) if digits <= exponent => Err(Problem::RoundedTime(time.to_owned())),
        _ => Ok(()),
    }
}

/// Reads `1,5` as 1.5. A time such as `1,500` could also be 1500, so it is accepted only if
/// another time in the file shows that the comma is a decimal separator.
#[derive(Default)]
struct DecimalCommas {
    first_ambiguous: Option<(usize, String)>,
    confirmed: bool,
}

impl DecimalCommas {
    /// Returns the time with a decimal point, if it has a decimal comma.
    fn plain_time(&mut self, line: usize, time: &str) -> Option<String> {
        let (whole, fraction) = time.split_once(',')?;
        if !whole.bytes().chain(fraction.bytes()).all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        if fraction.len() == 3 && whole.len() <= 3 && !whole.starts_with('0') {
            self.first_ambiguous.get_or_insert_with(|| (line, time.to_owned()));
        } else {
            self.confirmed = true;
        }
        Some(format!("{whole}.{fraction}"))
    }

    fn check(self) -> Result<(), SourceError> {
        let Some((line, time)) = self.first_ambiguous.filter(|_| !self.confirmed) else {
            return Ok(());
        };
        let message = format!(
            "the comma in the time `{time}` could separate decimals or thousands; export times \
             with a decimal point and without grouping"
        );
        Err(SourceError { line, message })
    }
}
