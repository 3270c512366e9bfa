// Detail panels and filters of a report. The URL fragment selects the open panel: #cell/LOCK/GUARANTEE,
// #pair/LOCK/SCENARIO, #run/LOCK/SCENARIO/SEED.

const VERDICTS = [["held", "\u2713 held"], ["broken", "! broken"], ["unknown", "? unknown"], ["none", "\u2013 not exercised"]];
const STANDINGS = ["", "unexpected", "expected result not observed", "inconclusive"];
const detail = document.getElementById("detail");
const START = document.getElementById("outcomes") ? "#outcomes" : "#matrix";
const scenarioName = (row) => DATA.scenarios[row[1]]?.[0];
const protocolName = (row) => DATA.protocols[row[0]];
const guaranteeName = (at) => DATA.guarantees[at]?.[0] ?? "?";
// Texts that differ only in their figures are stored once.
DATA.texts = DATA.templates.texts.map(([position, joined]) => {
  const figures = joined.split(" ");
  return DATA.templates.words[position].reduce((text, words, at) => text + figures[at - 1] + words);
});
/** One row for each guarantee of a lock in a scenario. Identical rows are stored once. */
const CELLS = DATA.cells.flatMap(([protocol, scenario, outcomes]) =>
  outcomes.map((at) => [protocol, scenario, ...DATA.outcomes[at]]));
const address = (...parts) => `#${parts.map(encodeURIComponent).join("/")}`;
const link = (words, ...parts) => html("a", { href: address(...parts) }, words);
const badge = (cell) => {
  const [style, word] = cell[3] === 1 && cell[6] === 1 ? ["alarm", "\u2715 BROKEN"] : VERDICTS[cell[3]];
  return html("span", { class: `cell ${style}` }, html("b", null, word));
};
const reason = (cell) => (cell[14] ? DATA.texts[cell[14] - 1] : "");
const failureOf = (protocol, scenario, seed) => DATA.failures.find((one) =>
  one[0] === protocol && one[1] === scenario && one[2] === seed);
const quoted = (word) => (/^[\w./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);
/** Returns the command that replays a run. The report and the seed, which comes from the URL, are untrusted. */
const replay = (protocol, scenario, seed) => {
  const [call, ...options] = DATA.scenarios[scenario][3].map(quoted);
  const lock = DATA.lockArguments[protocol] ?? `--protocol ${quoted(DATA.protocols[protocol])}`;
  return [DATA.program, "run", call, lock, "--seed", quoted(String(seed)), ...options].join(" ");
};
const command = (text) => html("p", { class: "command" }, html("code", null, text),
  html("button", { type: "button", "data-copy": text }, "Copy"));

/** Creates a scrollable table. A heading that starts with # marks a numeric column. */
function table(label, heads, rows) {
  const head = (words) => html("th", words.startsWith("#") ? { class: "num" } : null, words.replace("#", ""));
  return html("div", { class: "scroll", tabindex: 0, role: "region", "aria-label": label },
    html("table", null, html("thead", null, html("tr", null, heads.map(head))), html("tbody", null, rows)));
}

/** Draws the violation rate and its confidence interval. */
function rate(cell) {
  const [, , , verdict, , , , runs, , broken, , least, wilsonMost] = cell;
  if (verdict === 3) return "\u2013";
  // Without a violation, use the exact one-sided bound, as the terminal output does.
  const most = broken === 0 && runs > 0 ? (1 - 0.05 ** (1 / runs)) * 1e6 : wilsonMost;
  const percent = (millionths) => `${Math.round(millionths / 1000) / 10} %`;
  const x = (millionths) => 2 + (96 * millionths) / 1e6;
  const share = runs ? (broken / runs) * 1e6 : 0;
  const said = `Violated in ${broken} of ${many(runs, "run")}. Estimated violation rate over all seeds: ${percent(least)} to ${percent(most)} (95 % confidence).`;
  const line = (from, to, stroke) => svg("line", { x1: from, x2: to, y1: 8, y2: 8, stroke, "stroke-width": 4 });
  return [svg("svg", { width: 100, height: 16, role: "img", "aria-label": said, "data-tip": said },
    line(2, 98, "var(--line)"), line(x(least), x(most), "var(--accent)"),
    svg("circle", { cx: x(share), cy: 8, r: 4.5, fill: "var(--ink)" })), ` ${broken}/${runs}`];
}

/** Returns the text of the "expected" column, in the same terms as `locklab run`. */
function expectation([, , , , expected, promised]) {
  if (expected === 1) return "violation expected";
  if (promised) return "promised";
  return expected === 0 ? "required" : "not promised";
}

/** Returns true if a run of this lock exercised a guarantee about fencing tokens. */
const issuedTokens = (protocol) => CELLS.some((cell) =>
  cell[0] === protocol && cell[3] !== 3 && ["token-order", "fenced-writes"].includes(guaranteeName(cell[2])));

/** Describes a scenario, and says so if its fencing cannot protect this lock's data. */
function description(protocol, scenario) {
  const [, about, , , fencing] = DATA.scenarios[scenario];
  const lostUpdate = CELLS.some((cell) =>
    cell[0] === protocol && cell[1] === scenario && cell[3] === 1 && guaranteeName(cell[2]) === "no-lost-update");
  return html("p", null, prose(about), fencing !== "none" && lostUpdate && !issuedTokens(protocol)
    && " This lock issued no fencing tokens, so fencing had no effect.");
}

function cellTable(cells, first) {
  const rows = cells.map((cell) => {
    const [lock, scenario] = [protocolName(cell), scenarioName(cell)];
    const named = first === "scenario" ? link(scenario, "pair", lock, scenario)
      : html("span", { title: DATA.guarantees[cell[2]]?.[1] }, guaranteeName(cell[2]));
    const told = cell[13] !== null && cell[3] === 1
      && [" ", link(`seed ${cell[13]}: show run`, "run", lock, scenario, cell[13])];
    const standing = cell[6] > 0 && [html("b", { class: "sign bad" }, STANDINGS[cell[6]]), " "];
    return html("tr", null, html("th", { scope: "row" }, named), html("td", null, badge(cell)),
      html("td", { class: "small" }, expectation(cell)), html("td", null, rate(cell)),
      html("td", { class: "small" }, standing, reason(cell), told));
  });
  return table("Verdicts", [first, "verdict", "expected", "runs with a violation", "reason"], rows);
}

function showCell(protocol, guarantee) {
  const cells = CELLS.filter((cell) => protocolName(cell) === protocol && guaranteeName(cell[2]) === guarantee);
  const order = [1, 2, 0, 3];
  cells.sort((a, b) => (b[6] === 1) - (a[6] === 1) || order.indexOf(a[3]) - order.indexOf(b[3]));
  const about = DATA.guarantees.find(([name]) => name === guarantee)?.[1] ?? "";
  const tested = cells.filter((cell) => cell[3] !== 3);
  const rest = cells.filter((cell) => cell[3] === 3);
  const summary = `${many(rest.length, "scenario")} that did not exercise it`;
  return [`${protocol}: ${guarantee}`, [html("p", null, `${about}.`), cellTable(tested, "scenario"),
    rest.length > 0 && html("details", null, html("summary", null, summary), cellTable(rest, "scenario"))]];
}

function runTable(measures, protocol, scenario) {
  const at = DATA.protocols.indexOf(protocol);
  const rows = measures[12].map(([seed, broken, grants, p50, p99]) => {
    const names = broken.map(guaranteeName).join(", ");
    const number = (value) => html("td", { class: "num" }, value);
    const time = (value) => number(value === null ? "\u2013" : span(value));
    const verdict = html("span", { class: `cell ${names ? "broken" : "held"}` }, names ? `! ${names}` : "\u2713");
    const told = failureOf(at, measures[1], seed) && [" ", link("show run", "run", protocol, scenario, seed)];
    return html("tr", null, html("th", { scope: "row" }, seed), html("td", null, verdict, told),
      number(grants), time(p50), time(p99));
  });
  const share = rows.length < measures[2] ? ` (${rows.length} of ${measures[2]}; the JSON report has all)` : "";
  return html("details", { open: "" }, html("summary", null, `Runs by seed${share}`),
    table("Runs", ["seed", "violated", "#grants", "#wait p50", "#p99"], rows),
    html("p", { class: "small dim" }, "To replay a run:"),
    command(replay(at, measures[1], measures[12][0]?.[0] ?? 1)));
}

function showPair(protocol, scenario) {
  const same = (row) => protocolName(row) === protocol && scenarioName(row) === scenario;
  const cells = CELLS.filter(same);
  const measures = DATA.measures.find(same);
  const known = DATA.scenarios.find(([name]) => name === scenario);
  if (!known || !measures) return ["Not in this report", html("p", null, "This lock was not run in this scenario.")];
  const faults = known[5].map((fault) => html("li", null, fault));
  return [`${protocol} in ${DATA.titles[measures[1]]}`, [description(measures[0], measures[1]),
    known[2] !== "" && html("p", { class: "small dim" }, `Based on: ${known[2]}`),
    faults.length > 0 && [html("h3", null, "Faults"), html("ul", null, faults)], html("h3", null, "Verdicts"),
    cellTable(cells, "guarantee"), html("h3", null, "Costs"),
    html("div", { class: "charts" }, chartsOf([measures], measures[1])), runTable(measures, protocol, scenario)]];
}

/** Returns the timeline of a run, and that of the same seed with fencing toggled, if the report includes it. */
function picturesOf(p, s, seed) {
  const name = (at) => DATA.scenarios[at][0].replace(/-(un)?fenced$/, "");
  const isFenced = (at) => DATA.scenarios[at][4] !== "none";
  const other = DATA.scenarios.findIndex((_, at) => name(at) === name(s) && isFenced(at) !== isFenced(s));
  const runs = [s, other].map((at) => [at, failureOf(p, at, seed)?.[3]]).filter(([, run]) => run?.[2]);
  const fenced = issuedTokens(p) ? "With fencing: the storage rejects stale tokens" : "With fencing (no effect: this lock issued no tokens)";
  return runs.map(([at, [, rows, drawn]]) => ({ story: storyOf(rows), diagram: diagramOf(drawn),
    title: runs.length > 1 ? (isFenced(at) ? fenced : "Without fencing") : null }));
}

function showRun(protocol, scenario, seed) {
  const [p, s] = [DATA.protocols.indexOf(protocol), DATA.scenarios.findIndex(([name]) => name === scenario)];
  const found = failureOf(p, s, Number(seed));
  if (!found) return ["Run not included in this report", p < 0 || s < 0 ? null : command(replay(p, s, seed))];
  const [breaks, rows, drawn] = found[3];
  const told = storyOf(rows);
  const broke = breaks.map(([guarantee, , text]) =>
    html("li", null, html("b", null, guaranteeName(guarantee)), `: ${DATA.texts[text]}`));
  const story = told.map(([at, node, mark, text]) => html("li", { class: MARKS[mark] },
    html("time", null, mark === 4 ? "" : moment(at)), html("span", { class: "node" }, node),
    html("span", { class: "text" }, text)));
  const place = html("div", { id: "diagram" });
  return [`${protocol} in ${DATA.titles[s]}, seed ${seed}`, [description(p, s),
    broke.length > 0 ? html("div", { class: "banner bad" }, "Violated in this run:", html("ul", null, broke))
      : html("p", { class: "banner good" }, "No guarantee was violated in this run."),
    command(replay(p, s, seed)), html("h3", null, broke.length > 0 ? "Events around the violation" : "Events"), place,
    html("details", drawn ? null : { open: "" }, html("summary", null, "Full story of the run"),
      html("ol", { class: "story" }, story)),
    DATA.measures.some((row) => row[0] === p && row[1] === s)
      && html("p", null, link(`All results for ${protocol} in ${DATA.titles[s]}`, "pair", protocol, scenario))],
  () => drawn && playerIn(place, picturesOf(p, s, Number(seed)))];
}

const SHOWS = new Map([["cell", showCell], ["pair", showPair], ["run", showRun]]);

/** Decodes a part of the URL fragment, which may be malformed. */
function decoded(part) {
  try { return decodeURIComponent(part); } catch { return part; }
}

/** Opens the panel that the URL fragment selects. */
function open() {
  const [what, ...parts] = location.hash.slice(1).split("/").map(decoded);
  const show = SHOWS.get(what);
  document.querySelectorAll("a.cell[aria-current]").forEach((cell) => cell.removeAttribute("aria-current"));
  detail.hidden = !show;
  fill(detail);
  if (!show) return;
  const [title, body, after] = show(...parts);
  fill(detail, html("header", null, html("h2", null, title), html("a", { href: START, id: "close" }, "Close")), body);
  after?.();
  const chosen = [...document.querySelectorAll("a.cell")].find((cell) => cell.getAttribute("href") === location.hash);
  chosen?.setAttribute("aria-current", "true");
  detail.scrollIntoView({ block: "start" });
  detail.focus({ preventScroll: true });
}

/** Filters the scenarios by fault likelihood, violated guarantee and name. */
function filter() {
  const [wanted, tier] = ["only", "tier"].map((id) => document.getElementById(id).value);
  const text = document.getElementById("find").value.trim().toLowerCase();
  document.querySelectorAll(".where tr[data-name]").forEach((row) => {
    const broke = [...row.querySelectorAll("a.cell")].some((cell) => !cell.closest("[hidden]") && cell.dataset.letters.includes(wanted));
    row.hidden = !row.dataset.name.includes(text) || (wanted !== "" && !broke) || (tier !== "" && row.dataset.tier !== tier);
  });
  document.querySelectorAll(".where tbody").forEach((body) => {
    body.hidden = ![...body.querySelectorAll("tr[data-name]")].some((row) => !row.hidden);
  });
}

/** Spells out the violated guarantees: in each tooltip, and in the cells if there is room. */
function spell() {
  const names = new Map([...document.getElementById("only").options].map(({ value, text }) => [value, text]));
  const signs = new Map([["\u00b7", "no violation"], ["\u2013", "not exercised"]]);
  const locks = document.querySelectorAll(".where th[data-on]:not([hidden])").length;
  const hasRoom = Math.min(innerWidth, 1440) - 270 >= 115 * locks;
  document.getElementById("where").classList.toggle("spelt", hasRoom);
  document.querySelectorAll(".where .group th").forEach((heading) => { heading.colSpan = locks + 1; });
  for (const cell of document.querySelectorAll(".where a.cell")) {
    const letters = (cell.dataset.letters ??= cell.textContent);
    const words = letters.match(/.[\u2715?]?/g).map(([letter, mark = ""]) => (names.get(letter) ?? letter) + mark);
    cell.title = signs.get(letters) ?? words.join(", ");
    const text = hasRoom ? words.join("\n") : letters;
    if (cell.textContent !== text) cell.textContent = text;
  }
}

/** Shows only the locks of one backend, which are rows in one table and columns in the other. */
function choose(product) {
  document.querySelectorAll("select.products").forEach((select) => { select.value = product; });
  const isOther = (one) => product !== "" && !one.dataset.on.split(" ").includes(product);
  document.querySelectorAll(".compact tr[data-on]").forEach((row) => { row.hidden = isOther(row); });
  const others = [...document.querySelectorAll(".where th[data-on]")].map(isOther);
  document.querySelectorAll(".where tr:not(.group)").forEach((row) => {
    others.forEach((other, at) => { row.cells[at + 1].hidden = other; });
  });
  spell();
  filter();
}

function costs() {
  const at = DATA.scenarios.findIndex(([name]) => name === document.getElementById("scenario").value);
  fill(document.getElementById("charts"), chartsOf(DATA.measures.filter((row) => row[1] === at), at));
}

addEventListener("hashchange", open);
addEventListener("resize", spell);
for (const id of ["only", "tier"]) document.getElementById(id).addEventListener("change", filter);
document.querySelectorAll("select.products").forEach((select) => select.addEventListener("change", () => choose(select.value)));
document.getElementById("find").addEventListener("input", filter);
document.getElementById("scenario")?.addEventListener("change", costs);
spell();
copies();
reveals();
tips();
if (document.getElementById("scenario")) costs();
open();
