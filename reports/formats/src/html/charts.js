// Charts of each lock's metrics with their confidence intervals, and of availability over time.
// Every chart repeats its data as text in its ARIA label.

/** Rounds up to 1, 2 or 5 times a power of ten. */
function round(most) {
  const unit = 10 ** Math.floor(Math.log10(Math.max(most, 1e-9)));
  return [1, 2, 5, 10].map((step) => step * unit).find((step) => step >= most) ?? most;
}

/** Creates a titled chart. `drawn` is its content, and `said` its text alternative. */
function figure(style, title, about, [wide, high], said, ...drawn) {
  return html("figure", { class: style }, html("h3", null, title), html("p", { class: "small dim" }, about),
    svg("svg", { viewBox: `0 0 ${wide} ${high}`, role: "img", "aria-label": `${title}: ${said}` }, drawn));
}

/** Draws a vertical grid line with its label. */
const gridLine = (x, top, foot, words) => [svg("line", { class: "axis", x1: x, x2: x, y1: top, y2: foot }),
  svg("text", { class: "axis-text", "text-anchor": "middle", x, y: foot + 15 }, words)];

/** Draws rows of dots on one axis. `rows` are [name, [[value, least, most, label], ...]]. */
function rowChart(title, about, rows, say, logarithmic) {
  const known = rows.filter(([, marks]) => marks.length);
  if (!known.length) return null;
  const [left, right, high, wide] = [150, 16, 24, 560];
  const all = known.flatMap(([, marks]) => marks.flatMap(([value, least, most]) => [value, least ?? value, most ?? value]));
  const most = round(Math.max(...all));
  const least = logarithmic ? Math.max(1, Math.min(...all.filter((value) => value > 0), most / 10)) : 0;
  const x = (value) => left + (wide - left - right) * (logarithmic
    ? Math.log10(Math.max(value, least) / least) / Math.log10(most / least) : value / most);
  const steps = [];
  if (logarithmic) for (let at = 10 ** Math.ceil(Math.log10(least)); at <= most * 1.001; at *= 10) steps.push(at);
  else for (let at = 0; at <= 4; at += 1) steps.push((most * at) / 4);
  const few = steps.filter((_, at) => steps.length < 7 || at % 2 === 0);
  const foot = known.length * high + 30;
  const axis = few.map((at) => gridLine(x(at), 26, foot, say(at)));
  const drawn = known.map(([name, marks], row) => {
    const y = 40 + row * high;
    const line = marks.length > 1
      && svg("line", { class: "axis", x1: x(marks[0][0]), x2: x(marks.at(-1)[0]), y1: y, y2: y, "stroke-width": 2 });
    const points = marks.map(([value, low, up, label], at) => {
      const within = low !== undefined && low !== null;
      const tip = `${name}${label ? `, ${label}` : ""}: ${say(value)}${within ? ` (95 % confidence interval: ${say(low)} to ${say(up)})` : ""}`;
      const whisker = within
        && svg("path", { class: "whisker", d: `M${x(low)} ${y - 4}v8M${x(low)} ${y}H${x(up)}M${x(up)} ${y - 4}v8` });
      return svg("g", { "data-tip": tip }, whisker,
        svg("circle", { class: "mark", cx: x(value), cy: y, r: marks.length > 1 ? 3 + at : 5 }),
        svg("rect", { fill: "transparent", x: x(value) - 9, y: y - 11, width: 18, height: 22 }));
    });
    return [svg("text", { x: left - 10, y: y + 4, "text-anchor": "end" }, name), line, points];
  });
  const said = known.map(([name, marks]) => `${name} ${marks.map(([value]) => say(value)).join(", ")}`).join("; ");
  return figure("chart", title, about, [wide, foot + 22], said, axis, drawn);
}

/** Draws availability over time. `rows` are [name, runs, [[second, share, faulty runs], ...]]. */
function timeChart(title, about, rows, heal, end) {
  const known = rows.filter(([, , seconds]) => seconds.some(([, share]) => share !== null));
  if (!known.length) return null;
  const [left, wide, high] = [150, 900, 46];
  const ends = known.flatMap(([, , seconds]) => seconds.map(([second]) => second + 1));
  const last = ends.reduce((a, b) => Math.max(a, b), end / 1e6);
  const x = (second) => left + ((wide - left - 12) * second) / last;
  const foot = 12 + known.length * high;
  const steps = [0, 1, 2, 3, 4, 5].map((at) => Math.round((last * at) / 5));
  const axis = steps.map((at) => gridLine(x(at), 6, foot, `${at} s`));
  const drawn = known.map(([name, runs, seconds], row) => {
    const base = 8 + (row + 1) * high - 8;
    const top = (share) => base - ((high - 14) * share) / 1000;
    const bands = seconds.filter(([, , faulty]) => faulty).map(([second, , faulty]) => {
      const place = { x: x(second), y: base - high + 12, width: x(1) - x(0) + 0.5, height: high - 12 };
      const band = svg("rect", { class: "band", ...place });
      band.style.opacity = (0.28 * faulty) / runs + 0.04;
      return band;
    });
    // Leave a gap where no client was waiting.
    const waited = seconds.filter(([, share]) => share !== null);
    let path = "";
    let before = -2;
    waited.forEach(([second, share]) => {
      path += `${second === before + 1 ? "L" : "M"}${x(second)} ${top(share)}H${x(second + 1)}`;
      before = second;
    });
    const worst = waited.reduce((a, b) => (b[1] < a[1] ? b : a));
    const tip = worst[1] === 1000 ? `${name}: availability was 100 % throughout`
      : `${name}: availability was lowest at ${worst[0]} s (${worst[1] / 10} %)`;
    return [svg("g", { "data-tip": tip },
      svg("rect", { fill: "transparent", x: left, y: base - high + 12, width: wide - left, height: high - 12 }), bands,
      svg("line", { class: "axis", x1: left, x2: wide - 12, y1: base, y2: base }),
      svg("path", { fill: "none", stroke: "var(--accent)", "stroke-width": 2, d: path })),
    svg("text", { x: left - 10, y: base - high / 2 + 10, "text-anchor": "end" }, name)];
  });
  const at = x(heal / 1e6);
  const over = { x1: at, x2: at, y1: 6, y2: foot, stroke: "var(--good)", "stroke-dasharray": "4 3" };
  const mark = heal > 0 && [svg("line", over), svg("text", { class: "axis-text", x: at + 4, y: foot - 2 }, "faults healed")];
  const said = known.map(([name, , seconds]) => {
    const waited = seconds.filter(([, share]) => share !== null).map(([, share]) => share);
    return `${name} at worst ${waited.reduce((a, b) => Math.min(a, b)) / 10} %`;
  }).join("; ");
  return figure("chart wide", title, about, [wide, foot + 24], said, axis, drawn, mark);
}

/** Expands run-length encoded rows into one row per second. */
const secondsOf = (rows) => rows.flatMap(([first, share, faulty, long]) =>
  Array.from({ length: long }, (_, at) => [first + at, share, faulty]));

/** Returns the charts for these rows of metrics in one scenario. */
function chartsOf(measures, scenario) {
  const name = (row) => DATA.protocols[row[0]];
  const of = (rows, take) => rows.map((row) => [name(row), take(row) ?? []]);
  const amount = (at) => (row) => row[at] && [[row[at][0], row[at][1]?.[0], row[at][1]?.[1]]];
  const latency = (row) => row[4] && ["p50", "p90", "p99", "longest"].map((label, at) =>
    [row[4][at], row[4][4]?.[at][0], row[4][4]?.[at][1], label]);
  const number = (value) => (value >= 1e5 ? String(Math.round(value / 1000)) : String(Math.round(value / 100) / 10));
  const [, , , , , faults, heal, end] = DATA.scenarios[scenario];
  const bars = measures.some((row) => row[4]?.[4])
    ? " Each run has its own value of each statistic; an error bar is the 95 % confidence interval for the median of those values." : "";
  return [rowChart("Acquire latency", `Dots, from left to right: p50, p90, p99 and maximum wait over all grants.${bars}`,
    of(measures, latency), span, true),
    rowChart("Messages per grant", "Client-server and server-server messages.", of(measures, amount(6)), number, false),
    rowChart("Disk writes per grant", "Server disks only.", of(measures, amount(7)), number, false),
    rowChart("Availability", "A client's wait for the lock succeeds if it ends in a grant within the scenario's time limit (usually 30 s). Availability is the time spent in successful waits, divided by the total waiting time, so one long outage outweighs many quick grants.",
      of(measures, amount(5)), (value) => `${value / 10} %`, false),
    faults.length > 0 && rowChart("Recovery", "Time from healing all faults to the first grant, in the median run.",
      of(measures, (row) => row[9] && [[row[9][0], row[10]?.[0], row[10]?.[1]]]), span, true),
    timeChart("Availability over time", "Of the clients waiting in each second, the share that were granted the lock within the scenario's time limit. Shading marks faults, and is darker where more runs had an active fault.",
      measures.map((row) => [name(row), row[2], secondsOf(row[11])]), faults.length ? heal : 0, end)];
}
