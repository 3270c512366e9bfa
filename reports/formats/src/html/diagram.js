// Draws a run as a space-time diagram: one lane per node, time running downward, and the story alongside.

const MARKS = ["event", "consequence", "fault", "break", "fold"];
const FATES = ["arrived", "arrived as a duplicate", "was lost", "was dropped by a partition",
  "was never delivered"];
/** The width of the time column, in the wide and the narrow layout. */
const [GUTTER, NARROW_GUTTER] = [92, 66];

/** Formats a time in microseconds as the story does. Untimed models count steps instead. */
const moment = (at) => (DATA.inSteps ? `step ${at / 1000}` : `${(Math.floor(at / 1000) / 1000).toFixed(3)} s`);

/** Formats a duration in microseconds with a suitable unit. */
function span(micros) {
  if (DATA.inSteps) return `${micros / 1000} step${micros === 1000 ? "" : "s"}`;
  if (micros === 0) return "0 s";
  const [size, unit] = micros >= 999950 ? [1e6, "s"] : micros >= 1000 ? [1e3, "ms"] : [1, "\u00b5s"];
  const number = micros / size;
  return `${number >= 100 ? Math.round(number) : Math.round(number * 10) / 10} ${unit}`;
}

/** Wraps text into lines of at most `letters` characters. */
function lines(text, letters) {
  const broken = [""];
  for (const word of text.split(" ")) {
    const last = broken[broken.length - 1];
    if (last && last.length + 1 + word.length > letters) broken.push(word);
    else broken[broken.length - 1] = last ? `${last} ${word}` : word;
  }
  return broken;
}

/** Returns the story lines that a timeline shows, wrapped to `letters` characters. With 0, they have no text. */
function rowsOf({ story, diagram, common = (at) => at }, letters) {
  let before = diagram.from;
  return story.slice(...diagram.lines).map(([at, node, mark, text]) => {
    // Keep times monotonic: a story can list an event slightly out of order.
    before = Math.max(at, before);
    // Bold letters are wider.
    const room = ["break", "consequence"].includes(MARKS[mark]) ? Math.floor(letters * 0.93) : letters;
    const said = letters ? lines(node ? `${node} ${text}` : text, room) : [];
    const own = Math.min(before, diagram.to);
    return { at: own, common: common(own), node, mark, text, said, height: letters ? said.length * 16 + 6 : 20 };
  });
}

/** Adds `common` to each timeline, which maps its times to the first timeline's. Fencing costs a disk sync, so the same
 * event occurs slightly later in one run than in the other; the mapping aligns them. */
function inStep(pictures) {
  const kind = ({ node, text }) => (node === "storage" ? node : `${node} ${text.split(" ").slice(0, 2)}`);
  const events = (picture) => rowsOf(picture, 0).filter(({ node }) => node);
  const first = events(pictures[0]);
  return pictures.map((picture, number) => {
    const pairs = [[0, 0]];
    for (const row of number ? events(picture) : []) {
      const [own, theirs] = pairs.at(-1);
      const same = first.find((other) => other.at > theirs && kind(other) === kind(row) && Math.abs(other.at - row.at) < 600000);
      if (same && row.at > own) pairs.push([row.at, same.at]);
    }
    const common = (at) => {
      const last = Math.max(0, pairs.findLastIndex(([own]) => own <= at));
      const [[own, theirs], next] = pairs.slice(last);
      return Math.round(theirs + (at - own) * (next ? (next[1] - theirs) / (next[0] - own) : 1));
    };
    return { ...picture, common };
  });
}

/** Returns every time at which a timeline draws something. */
function timesOf(diagram, rows) {
  const times = [diagram.from, diagram.to, ...rows.map((row) => row.at)];
  times.push(...diagram.messages.flatMap(([, , sent, arrived]) => [sent, arrived]));
  times.push(...[...diagram.beliefs, ...diagram.accounts].flatMap(([, , from, to]) => [from, to]));
  times.push(...diagram.leaders.flatMap(([, from, to]) => [from, to]));
  return times.filter((at) => at >= diagram.from && at <= diagram.to);
}

/** Computes the vertical position of each time and of its text. Timelines that are side by side share this axis, so that
 * simultaneous events line up. */
function axisOf(pictures, view) {
  const sorted = [...new Set(pictures.flatMap(({ diagram, rows, common }) => timesOf(diagram, rows).map(common)))].sort((a, b) => a - b);
  const [from, to] = [sorted[0], sorted.at(-1)];
  const needed = new Map();
  pictures.forEach(({ rows }) => {
    const own = new Map();
    rows.forEach((row) => own.set(row.common, (own.get(row.common) ?? 0) + row.height));
    own.forEach((height, at) => needed.set(at, Math.max(height, needed.get(at) ?? 0)));
  });
  const scale = (view.zoom * Math.max(520, needed.size * 26)) / Math.max(1, to - from);
  const [places, tops, gaps] = [new Map(), new Map(), []];
  let [y, bottom] = [26, 0];
  sorted.forEach((at, index) => {
    const passed = index ? at - sorted[index - 1] : 0;
    if (view.even) {
      const before = Math.max(y, index ? bottom - 14 : 0);
      y += index ? view.zoom * Math.min(44, 4 + 7 * Math.log10(1 + passed / 1000)) : 0;
      if (needed.has(at)) y = Math.max(y, bottom);
      if (passed >= 500000) {
        y = Math.max(y, before + 40);
        gaps.push([(before + y) / 2, passed]);
      }
    } else y = 26 + (at - from) * scale;
    places.set(at, y);
    tops.set(at, Math.max(y, bottom));
    if (needed.has(at)) bottom = tops.get(at) + needed.get(at);
  });
  const place = (at) => {
    if (at < from) return 8;
    if (at > to) return places.get(to) + 22;
    if (places.has(at)) return places.get(at);
    const after = sorted.findIndex((time) => time >= at);
    const [a, b] = [sorted[after - 1], sorted[after]];
    return places.get(a) + ((places.get(b) - places.get(a)) * (at - a)) / (b - a);
  };
  return { place, tops, gaps, height: Math.max(y, bottom) + 36 };
}

/** Lays out one of the timelines. */
function layout(pictures, number, view, width) {
  const { diagram } = pictures[number];
  // The text gets the width that the lanes leave. Lanes move closer if that makes room for it.
  const close = width >= 700 ? 58 : 46;
  const left = width - GUTTER - 24 - close * Math.max(...pictures.map((one) => one.diagram.lanes.length));
  const wide = width >= 700 || left >= 220;
  const label = wide ? Math.max(width >= 700 ? 300 : 220, Math.min(left, Math.round(width * 0.42))) : 0;
  const gutter = wide ? GUTTER : NARROW_GUTTER;
  const room = (width - gutter - label - 24) / Math.max(1, diagram.lanes.length);
  // On a phone the lanes move closer, so that the last one, the storage, stays in view.
  const step = Math.max(wide ? close : 20, Math.min(120, room));
  const all = pictures.map((one) => ({ ...one, rows: rowsOf(one, wide ? Math.floor((label - 20) / 6.6) : 0) }));
  const { place: placeOfCommon, tops, gaps, height } = axisOf(all, view);
  const place = (at) => placeOfCommon(pictures[number].common(at));
  const rows = all[number].rows.map((row) => {
    const top = tops.get(row.common);
    tops.set(row.common, top + row.height);
    return { ...row, y: place(row.at), top };
  });
  const lane = (index) => gutter + step * (index + 0.5);
  const right = gutter + step * diagram.lanes.length;
  return { wide, gutter, lane, place, placeOfCommon, rows, gaps, right, step, label, width: Math.max(width - 2, right + label + 16), height };
}

/** Draws each leader's term, and the periods without a leader. */
function leaders(diagram, at) {
  // Server lanes are adjacent, and every leader is a server.
  const known = diagram.lanes.flatMap((name, lane) => (/^s\d/.test(name) ? [lane] : []));
  const servers = [...known, ...diagram.leaders.map(([lane]) => lane)].sort((a, b) => a - b);
  const inOrder = [...diagram.leaders].sort((a, b) => a[1] - b[1]);
  const drawn = inOrder.map(([lane, from, to], index) => {
    const until = to >= diagram.runEnd ? "to the end of the run" : `to ${moment(to)}`;
    const tip = `${diagram.lanes[lane]} is the leader from ${moment(from)} ${until}`;
    const [top, foot] = [at.place(from), at.place(to)];
    const bar = svg("g", { class: "item", tabindex: -1, role: "img", "data-tip": tip, "aria-label": tip },
      svg("rect", { class: "leader", rx: 2, x: at.lane(lane) - 11, y: top, width: 7, height: Math.max(3, foot - top) }));
    const ended = Math.max(0, ...inOrder.slice(0, index).map(([, , end]) => end));
    if (from <= ended || from < diagram.from) return bar;
    const since = ended ? `for ${span(from - ended)}, until ${diagram.lanes[lane]} becomes leader` : `until ${diagram.lanes[lane]} is elected`;
    const [left, right] = [at.lane(servers[0]) - at.step * 0.42, at.lane(servers.at(-1)) + at.step * 0.42];
    const high = at.place(ended);
    return [svg("g", { "data-tip": `No leader ${since}` },
      svg("rect", { class: "leaderless", x: left, y: high, width: right - left, height: Math.max(3, top - high) }),
      top - high > 30 && svg("text", { class: "leaderless", x: right - 3, y: high + 13 }, "no leader")), bar];
  });
  return drawn;
}

/** Draws each expiry of a lease or session, as a line from the server to the owner. */
function endings(diagram, at) {
  return diagram.endings.map(([lane, when, owner, lock]) => {
    const [x1, x2, y] = [at.lane(lane), at.lane(owner) + 5.5, at.place(when)];
    const tip = `${diagram.lanes[lane]} expires the lease of ${diagram.lanes[owner]} on ${lock} at ${moment(when)}`;
    return svg("g", { class: "item", tabindex: -1, role: "img", "data-tip": tip, "aria-label": tip },
      svg("line", { class: "ending", x1, x2, y1: y, y2: y }), svg("path", { class: "ending-mark", d: `M${x2 - 6} ${y}h12` }),
      svg("line", { class: "hit", x1, x2, y1: y, y2: y }));
  });
}

/** Draws the active faults as background bands. */
function bands(diagram, at) {
  return diagram.bands.map(([lanes, kind, from, to, text]) => {
    const [top, foot] = [at.place(from), at.place(to)];
    const tip = `${text}, from ${moment(from)} to ${moment(to)} (${span(to - from)})`;
    const around = lanes.length > 3 || !lanes.length ? [[at.gutter - 4, at.right + 4]]
      : lanes.map((lane) => [at.lane(lane) - at.step * 0.42, at.lane(lane) + at.step * 0.42]);
    const style = kind === "pause" || kind === "crash" ? kind : "fault";
    const drawn = around.map(([left, right]) =>
      svg("rect", { class: style, x: left, y: top, width: right - left, height: Math.max(3, foot - top) }));
    if (style === "fault") {
      drawn.push(svg("line", { class: "fault-edge", x1: around[0][0], x2: around[0][0], y1: top, y2: foot }));
    }
    if (kind === "crash" && lanes.length) {
      const x = at.lane(lanes[0]);
      drawn.push(svg("path", { class: "broken-off", d: `M${x - 7} ${top - 7}l14 14m0 -14l-14 14` }));
    }
    return svg("g", { "data-tip": tip }, drawn);
  });
}

/** Draws when each client believed that it held a lock, and when the servers recorded it as the owner. */
function bars(diagram, at) {
  const locks = [...new Set([...diagram.beliefs, ...diagram.accounts].map(([, lock]) => lock))].sort();
  const several = locks.length > 1;
  const draw = (all, style, shift, wide, words) => all.map(([lane, lock, from, to, token, end]) => {
    const [top, foot] = [at.place(from), at.place(to)];
    const number = locks.indexOf(lock) % 3;
    const x = at.lane(lane) + (shift < 0 ? shift - number * 10 : shift + number * 7);
    const until = end === "open" ? "to the end of the run" : `to ${moment(to)}`;
    const reason = end === "open" ? "" : `; how it ended: ${end}`;
    const named = token < 0 ? "" : `, token ${token}`;
    const tip = `${diagram.lanes[lane]} ${words} ${lock}${named}: from ${moment(from)} ${until} (${span(to - from)})${reason}`;
    return svg("g", { class: "item", tabindex: -1, role: "img", "data-tip": tip, "aria-label": tip },
      svg("rect", { class: style, rx: 2, x, y: top, width: wide, height: Math.max(3, foot - top) }),
      several && foot - top > 24 && svg("text", { class: "axis-text", x: x - 1, y: top - 3, "font-size": 10 }, lock));
  });
  return [draw(diagram.beliefs, "belief", -11, 9, "believes it holds"),
    draw(diagram.accounts, "account", 3, 5, "is the server-side owner of")];
}

/** Draws messages. An undelivered one ends in a cross. */
function arrows(diagram, at) {
  return diagram.messages.map(([from, to, sent, arrived, fate, text]) => {
    const [x1, x2, y1] = [at.lane(from), at.lane(to), at.place(sent)];
    // In the model explorer, an undelivered message is still in flight.
    const flies = fate === 4 && DATA.inSteps;
    const gone = fate >= 2;
    const share = gone ? 0.55 : 1;
    const y2 = gone ? y1 + 10 : at.place(arrived);
    const side = Math.sign(x2 - x1) || 1;
    const x = x1 + (x2 - x1) * share - (gone ? 0 : side * 3);
    const tip = `${diagram.lanes[from]} to ${diagram.lanes[to]}: ${text}. Sent at ${moment(sent)}, `
      + (flies ? "is in flight" : gone ? FATES[fate] : `${FATES[fate]} after ${span(arrived - sent)}`);
    const end = gone && !flies ? svg("path", { class: "broken-off", d: `M${x - 5} ${y2 - 5}l10 10m0 -10l-10 10` })
      : head(x, y2, x1, y1);
    const line = { x1, y1, x2: x, y2 };
    return svg("g", { class: "item message", tabindex: -1, role: "img", "data-tip": tip, "aria-label": tip },
      svg("line", { class: flies ? "arrow flies" : gone ? "arrow lost" : "arrow", ...line }), end, svg("line", { class: "hit", ...line }));
  });
}

function head(x, y, fromX, fromY) {
  const turn = (Math.atan2(y - fromY, x - fromX) * 180) / Math.PI;
  const transform = `translate(${x} ${y}) rotate(${turn.toFixed(1)})`;
  return svg("path", { class: "arrow-head", d: "M0 0l-9 -4v8z", transform });
}

const OCCASIONS = new Map([["granted", "is granted"], ["read", "reads with"], ["written", "writes with"]]);

/** Draws the fencing tokens of grants and storage operations. */
function tokens(diagram, at) {
  return diagram.tokens.filter(([, , token]) => token >= 0).map(([lane, when, token, owner, what]) => {
    const refused = what === "refused";
    const text = `${refused ? "\u2715" : ""}${token}`;
    const [x, y] = [at.lane(lane) + 11, at.place(when)];
    const action = refused ? `The storage rejects ${owner}'s` : `${owner} ${OCCASIONS.get(what) ?? what}`;
    const tip = `${action} token ${token} at ${moment(when)}`;
    const box = { rx: 4, x, y: y - 8, width: 9 + text.length * 7, height: 15 };
    return svg("g", { class: "token", "data-tip": tip },
      svg("rect", { class: refused ? "token-box refused" : "token-box", ...box }),
      svg("text", { class: "token", x: x + 4.5, y: y + 3.5 }, text));
  });
}

/** Draws each story line as a dot on its lane, with its text alongside. */
function rows(diagram, at) {
  return at.rows.map((row, position) => {
    const mark = MARKS[row.mark];
    const lane = diagram.lanes.indexOf(row.node);
    const x = lane < 0 ? at.right + 6 : at.lane(lane);
    const tip = `${moment(row.at)}: ${row.node ? `${row.node} ` : ""}${row.text}`;
    const left = at.right + 18;
    const said = row.said.map((line, index) => svg("tspan", { x: left, y: row.top + 4 + index * 16 }, line));
    const lead = at.wide && mark !== "fold" && mark !== "break" && lane >= 0
      && svg("path", { class: "lead", fill: "none", d: `M${x + 6} ${row.y}H${at.right}L${left - 4} ${row.top}` });
    const dot = mark !== "fold" && mark !== "break" && lane >= 0
      && svg("circle", { class: `dot ${mark}`, r: 5, cx: x, cy: row.y });
    // Without room for text, numbers refer to the list below. Numbers that share a dot are stacked.
    const earlier = at.rows.slice(0, position).filter((other) => other.at === row.at && other.node === row.node).length;
    const number = !at.wide && dot
      && svg("text", { class: "number", x: x - 13, y: row.y - 6 + 13 * earlier, "text-anchor": "end" }, position + 1);
    const band = { x: at.right + 8, y: row.top - 11, width: at.wide ? at.label + 10 : 0,
      height: Math.max(20, row.said.length * 16 + 6) };
    const broken = mark === "break" && [svg("rect", { class: "break-band", ...band }),
      svg("line", { class: "break-line", x1: at.gutter - 6, x2: at.right + 8, y1: row.y, y2: row.y })];
    const time = mark !== "fold" && (at.wide || mark === "break")
      && svg("text", { class: "time", x: at.gutter - 12, y: row.top + 4 }, moment(row.at));
    return svg("g", { class: "item row-item", tabindex: -1, role: "img", "data-mark": mark, "data-tip": tip, "aria-label": tip },
      broken, lead, dot, number, time, svg("text", { class: `row ${mark}` }, said));
  });
}

/** The hatch pattern of a paused node. */
const hatch = () => svg("defs", null,
  svg("pattern", { id: "hatch", width: 7, height: 7, patternUnits: "userSpaceOnUse", patternTransform: "rotate(45)" },
    svg("rect", { width: 7, height: 7, fill: "var(--fault-soft)" }),
    svg("line", { x1: 0, x2: 0, y1: 0, y2: 7, stroke: "var(--fault)", "stroke-width": 2.5 })));

/** Draws one timeline into its box, and returns its layout. */
function draw(box, pictures, number, view) {
  const { diagram } = pictures[number];
  const at = layout(pictures, number, view, (box.clientWidth || 900) / view.large);
  const heads = diagram.lanes.map((name, index) => {
    const fitted = Math.min(at.step - (at.step < 46 ? 2 : 6), 80);
    // The last name may use the margin on its right.
    const wide = index === diagram.lanes.length - 1 ? Math.max(fitted, Math.min(8 * name.length, fitted + 20)) : fitted;
    const x = at.lane(index) + (wide - fitted) / 2;
    const squeezed = 8 * name.length > wide ? { textLength: wide - 4, lengthAdjust: "spacingAndGlyphs" } : {};
    return [svg("rect", { x: x - wide / 2, y: 4, width: wide, height: 24, rx: 5 }), svg("text", { x, y: 21, ...squeezed }, name)];
  });
  const lanes = diagram.lanes.map((name, index) =>
    svg("line", { class: "lane", x1: at.lane(index), x2: at.lane(index), y1: 0, y2: at.place(diagram.to) + 36 }));
  const gaps = at.gaps.map(([y, passed]) =>
    svg("text", { class: "gap", x: at.gutter - 12, y: y + 4 }, `\u22ee ${span(passed)}`));
  const size = (height) => ({ width: at.width * view.large, height: height * view.large,
    viewBox: `0 0 ${at.width} ${height}` });
  const names = html("div", { class: "heads" },
    svg("svg", { class: "diagram", "aria-hidden": "true", ...size(32) }, svg("g", { class: "head" }, heads)));
  names.style.width = `${at.width * view.large}px`;
  const label = "Timeline of the run. The story has the same information as text.";
  const body = svg("svg", { class: "diagram body", role: "group", "aria-label": label, ...size(at.height) },
    hatch(), bands(diagram, at), lanes, leaders(diagram, at), bars(diagram, at), endings(diagram, at), arrows(diagram, at), rows(diagram, at),
    tokens(diagram, at), gaps, svg("path", { class: "curtain" }));
  fill(box, names, body);
  const list = at.wide ? [] : at.rows.map((row) => html("li", { class: MARKS[row.mark] },
    html("span", { class: "dim" }, moment(row.at)), ` ${row.node ? `${row.node} ` : ""}${row.text}`));
  fill(box.parentElement.querySelector(".rows"), list);
  return at;
}

/** The legend: each label and the shapes of its symbol. */
const KEYS = [
  ["believes it holds the lock", ["rect", { width: 9, height: 14, fill: "var(--hold)" }]],
  ["server-side owner", ["rect", { x: 2, width: 5, height: 14, fill: "var(--account)" }]],
  ["leader", ["rect", { x: 1, width: 7, height: 14, fill: "var(--lead)" }]],
  ["lease expires", ["path", { d: "M0 7h14", stroke: "var(--account)", "stroke-width": 2, "stroke-dasharray": "2 2" }]],
  ["paused", ["rect", { width: 14, height: 14, fill: "url(#hatch)" }]],
  ["crashed", ["rect", { width: 14, height: 14, fill: "var(--ink)", opacity: 0.2 }]],
  ["other active fault", ["rect", { width: 14, height: 14, fill: "var(--fault)", opacity: 0.2 }]],
  ["message", ["line", { y1: 3, x2: 12, y2: 11, stroke: "var(--dim)", "stroke-width": 1.5 }],
    ["path", { d: "M14 12l-8 0l4 -6z", fill: "var(--dim)" }]],
  ["dropped message", ["path", { d: "M3 3l9 9m0 -9l-9 9", stroke: "var(--bad)", "stroke-width": 2 }]],
  ["token", ["rect", { x: 0.5, y: 1.5, width: 13, height: 12, rx: 3, fill: "none", stroke: "var(--hold)" }]],
  ["fault event", ["circle", { cx: 7, cy: 7, r: 5, fill: "var(--fault)" }]],
  ["consequence or decisive step", ["circle", { cx: 7, cy: 7, r: 5, fill: "var(--notable)" }]],
  ["violation", ["line", { y1: 7, x2: 14, y2: 7, stroke: "var(--bad)", "stroke-width": 2 }]],
];

/** Shows a tooltip for the hovered or focused element. */
function tips() {
  const tip = document.createElement("div");
  tip.className = "tip";
  tip.setAttribute("role", "status");
  tip.hidden = true;
  document.body.append(tip);
  const show = (event) => {
    const at = event.target.closest?.("[data-tip]");
    tip.hidden = !at;
    if (!at) return;
    tip.textContent = at.dataset.tip;
    const box = at.getBoundingClientRect();
    const x = event.clientX ?? box.left + box.width / 2;
    const y = event.clientY ?? box.bottom;
    tip.style.left = `${Math.max(6, Math.min(x + 12, innerWidth - tip.offsetWidth - 8))}px`;
    tip.style.top = `${y + 18 + tip.offsetHeight > innerHeight ? y - tip.offsetHeight - 12 : y + 18}px`;
  };
  for (const kind of ["mouseover", "mousemove", "click", "focusin"]) document.addEventListener(kind, show);
  document.addEventListener("keydown", (event) => { if (event.key === "Escape") tip.hidden = true; });
  document.addEventListener("scroll", () => { tip.hidden = true; }, true);
}

const DATA = JSON.parse(document.getElementById("data").textContent);

/** Resolves the interned strings of a story. Each row has its time relative to the previous row. */
function storyOf(rows, texts = DATA.texts) {
  let at = 0;
  return rows.map(([later, node, mark, text]) => [(at += later), node, mark, texts[text]]);
}

/** Does the same for messages. One that was not delivered arrives at -1. */
function messagesOf(rows, texts) {
  let sent = 0;
  return rows.map(([from, to, later, took, fate, text]) => {
    sent += later;
    return [from, to, sent, took === null ? -1 : sent + took, fate, texts[text]];
  });
}

/** Unpacks a diagram into named fields, and resolves its interned strings. */
function diagramOf([[from, to, runEnd], lines_, lanes, lanesLeftOut, messages, messagesLeftOut, beliefs, accounts, bands_, tokens_, leaders_, endings_],
  texts = DATA.texts) {
  return {
    from, to, runEnd, lines: lines_, lanes, lanesLeftOut, messagesLeftOut, beliefs, accounts, tokens: tokens_, leaders: leaders_, endings: endings_,
    messages: messagesOf(messages, texts),
    bands: bands_.map((row) => [...row.slice(0, 4), texts[row[4]]]),
  };
}
