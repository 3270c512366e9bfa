// Uses a page as a person would, and writes down what it saw: a line `ok: ...` for what is as it
// should be, and one that begins otherwise for what is not.
{
  const found = [];
  const check = (so, what) => found.push(`${so ? "ok" : "NOT"}: ${what.replaceAll("\n", " ")}`);
  const troubles = [];
  addEventListener("error", (event) => troubles.push(`error ${event.message}`));
  addEventListener("unhandledrejection", (event) => troubles.push(`error ${event.reason}`));
  addEventListener("securitypolicyviolation", (event) => troubles.push(`policy ${event.blockedURI}`));
  for (const kind of ["error", "warn", "log"]) console[kind] = (...all) => troubles.push(`console ${all}`);
  const wait = (millis) => new Promise((done) => setTimeout(done, millis));
  const fire = (at, kind, more = {}) => at.dispatchEvent(new MouseEvent(kind, { bubbles: true, clientX: 200, clientY: 200, ...more }));
  const press = (at, key) => at.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true, cancelable: true }));
  const go = async (hash) => { location.hash = hash; await wait(120); };

  async function diagram() {
    const box = document.querySelector(".diagram-box");
    check(box !== null, "there is a diagram");
    const height = () => Number(box.querySelector("svg.body").getAttribute("height"));
    check(box.querySelectorAll(".message").length > 3, "it has messages");
    check(box.querySelectorAll("rect.belief").length > 1, "it has bars for who believed to hold");
    check(box.querySelectorAll(".break-line").length > 0, "the moment of the break is marked");
    const before = height();
    fire(document.querySelector("[data-do=in]"), "click");
    check(height() > before, `zooming in makes it taller: ${before} to ${height()}`);
    press(box, "-");
    check(Math.abs(height() - before) < 2, `the keyboard zooms out again: ${before} to ${height()}`);
    const even = document.querySelector("[data-do=even]");
    fire(even, "click");
    check(even.getAttribute("aria-pressed") === "true", "it can be true to time");
    fire(even, "click");
    const tip = document.querySelector(".tip");
    const message = box.querySelector(".message");
    fire(message.querySelector(".hit"), "mouseover");
    check(!tip.hidden && tip.textContent === message.dataset.tip && / to .*: .*Sent at/.test(tip.textContent),
      `pointing at a message tells of it: ${tip.textContent}`);
    press(box, "ArrowDown");
    const first = document.activeElement;
    press(first, "ArrowDown");
    check(first.matches(".item") && document.activeElement !== first && !tip.hidden, "the arrow keys walk through it");
  }

  /** Looks for an answer as a new user would. */
  async function answers() {
    const section = document.getElementById("limits");
    const takeaways = section.querySelector(".takeaways").textContent;
    check(/Without fencing, every .* can fail.*With fencing.*etcd/.test(takeaways), `it leads with the answer: ${takeaways}`);
    const isWide = innerWidth > 1000;
    const chart = section.querySelector(isWide ? "svg.roomy" : "svg.narrow");
    check(!isWide || chart.getBoundingClientRect().bottom < innerHeight, "the chart is on the first screen");
    const labels = [...chart.querySelectorAll(".label")];
    check(labels.length === section.querySelectorAll(".limits tbody tr").length, "every product has a label");
    check(labels.some((label) => label.firstChild.data === "redisson"), "products are named");
    const table = section.querySelector(".limits").getBoundingClientRect();
    check(table.right <= innerWidth, `the table is not cut off: ${table.right} of ${innerWidth}`);
    section.querySelector("a.result.bad").click();
    await wait(120);
    check(section.querySelector(".evidence").open, "a result leads to its replay command");
    await go("matrix");
    // Headings stay where they are.
    const box = document.querySelector(".where").closest(".scroll");
    box.scrollTo({ left: 200, top: 200, behavior: "instant" });
    await wait(60);
    const edge = (selector) => box.querySelector(selector).getBoundingClientRect();
    const [place, head, name] = [box.getBoundingClientRect(), edge("thead th"), edge("tbody tr:not(.group) th")];
    check(Math.abs(head.top - place.top) < 2 && Math.abs(name.left - place.left) < 2, "the headings of a matrix stay");
    check(!isWide || box.scrollWidth <= box.clientWidth, `all locks are in view: ${box.scrollWidth} of ${box.clientWidth}`);
    const holds = document.querySelector("#matrix .scroll");
    check(!isWide || holds.scrollWidth <= holds.clientWidth, `all guarantees are in view: ${holds.scrollWidth} of ${holds.clientWidth}`);
    check(!isWide || name.width > 200, `names of scenarios have room: ${name.width}`);
    box.scrollTo({ left: 0, top: 0, behavior: "instant" });
    const ask = (select, value) => {
      select.value = value;
      select.dispatchEvent(new Event("change"));
    };
    const shown = (selector) => [...document.querySelectorAll(selector)].filter((one) => !one.hidden).map((one) => one.textContent.trim());
    ask(document.getElementById("tier"), "rare");
    const rare = [...document.querySelectorAll(".where tr[data-name]:not([hidden])")].map((row) => row.dataset.name);
    check(rare.includes("danger-server-gone") && !rare.includes("danger-pause"), "dangers can be chosen by tier");
    ask(document.querySelector("select.products"), "redis");
    const [rows, columns] = [shown(".compact tr[data-on]"), shown(".where th[data-on]")];
    const broke = document.querySelector(".where tr:not([hidden]) td:not([hidden]) .broken");
    check(/[a-z]{4}/.test(innerWidth > 1200 ? broke.textContent : broke.title), `of a few locks it is said in words what broke: ${broke.textContent}`);
    check(!isWide || broke.offsetWidth > 100, `and words have room: ${broke.offsetWidth}`);
    check(columns.includes("ttl") && !columns.includes("ticket") && rows.length === columns.length, `and locks by product: ${columns}`);
    ask(document.querySelector("select.products"), "");
    ask(document.getElementById("tier"), "");
  }

  /** The texts that stand out too little from what is behind them, by the rule of the WCAG. */
  function faint() {
    const numbers = (colour) => colour.match(/[\d.]+/g).map(Number);
    const light = ([red, green, blue]) => {
      const [r, g, b] = [red, green, blue].map((one) => (one / 255 <= 0.04045 ? one / 255 / 12.92 : ((one / 255 + 0.055) / 1.055) ** 2.4));
      return 0.2126 * r + 0.7152 * g + 0.0722 * b + 0.05;
    };
    const behind = (one) => {
      const colour = one ? numbers(getComputedStyle(one).backgroundColor) : [255, 255, 255];
      return colour[3] === 0 ? behind(one.parentElement) : colour;
    };
    const texts = [...document.querySelectorAll("main *")].filter((one) => one.checkVisibility() && !one.closest("svg")
      && [...one.childNodes].some((child) => child.nodeType === Node.TEXT_NODE && child.data.trim() !== ""));
    return texts.filter((one) => {
      const [front, back] = [light(numbers(getComputedStyle(one).color)), light(behind(one))];
      return Math.max(front, back) / Math.min(front, back) < 4.5;
    });
  }

  /** Steps through a run, alone or beside its twin. */
  async function player(pictures) {
    const shown = [...document.querySelectorAll(".picture")];
    check(shown.length === pictures, `there are ${pictures} pictures: ${shown.length}`);
    check(shown[0].getBoundingClientRect().top < innerHeight / 2, "the picture comes first");
    const caption = (number = 0) => shown[number].querySelector(".caption").textContent;
    const curtains = () => shown.map((one) => one.querySelector(".curtain").getAttribute("d"));
    check(/no-lost-update violated at/.test(caption()) && curtains().every((path) => path === ""), `at first all is shown: ${caption()}`);
    check(document.activeElement.matches(".player"), "its keys work at once");
    press(document.activeElement, "ArrowRight");
    const first = caption();
    check(curtains().every((path) => path !== "") && /^[\d.]+ s /.test(first), `the arrow goes to the beginning: ${first}`);
    press(document.activeElement, "ArrowRight");
    check(caption() !== first, `and forward: ${caption()}`);
    press(document.activeElement, "ArrowLeft");
    check(caption() === first, "and back");
    fire(document.querySelector("[data-do=broken]"), "click");
    check(caption().includes("mutual-exclusion violated"), `it goes to where it goes wrong: ${caption()}`);
    press(document.activeElement, "b");
    check(caption().includes("no-lost-update violated"), `and to where it goes worse: ${caption()}`);
    if (pictures > 1) check(caption(1).includes("rejects"), `while the fence refuses: ${caption(1)}`);
    const boxes = shown.map((one) => one.querySelector("svg.body"));
    if (innerWidth > 1200) check(boxes.every((box) => box.querySelector("text.row tspan")), "the words stand beside each picture");
    const numbers = [...boxes[0].querySelectorAll(".number")].map((one) => `${one.getAttribute("x")} ${one.getAttribute("y")}`);
    check(new Set(numbers).size === numbers.length, "no number stands on another one");
    const seen = boxes.filter((box) => box.checkVisibility());
    check(seen.length === (innerWidth > 1200 ? pictures : 1), `a phone shows one run at a time: ${seen.length}`);
    const heights = seen.map((box) => `${box.querySelector(".dot.fault").getAttribute("cy")} ${box.querySelector(".break-line").getAttribute("y1")} of ${box.getAttribute("height")}`);
    check(new Set(heights).size === 1, `the same moment stands at the same height: ${heights}`);
    const [dot, arrow] = [boxes[0].querySelector(".dot"), boxes[0].querySelector(".message .arrow")];
    check(["x", "y"].every((axis) => arrow.getAttribute(`${axis}1`) === dot.getAttribute(`c${axis}`)), "a request begins at its event");
    const row = boxes[0].querySelectorAll(".row-item .dot")[3].parentElement;
    fire(row, "click");
    const told = row.dataset.tip.split(": ");
    check(caption().startsWith(told[0]) && caption().includes(told[1]), `a click goes to that step: ${caption()}`);
    const range = document.querySelector(".scrubber input");
    range.value = 0;
    range.dispatchEvent(new Event("input", { bubbles: true }));
    check(caption() === first, "the scrubber moves it");
    press(document.activeElement, "p");
    const stage = document.querySelector(".presenting")?.getBoundingClientRect();
    check(stage?.width >= document.documentElement.clientWidth && stage.height >= innerHeight - 16, "it can be presented in all of the window");
    press(document.activeElement, "Escape");
    check(document.querySelector(".presenting") === null, "and comes back");
    const saved = [];
    const make = URL.createObjectURL;
    URL.createObjectURL = (blob) => { saved.push(blob); return make.call(URL, blob); };
    fire(document.querySelector("[data-do=save]"), "click");
    const texts = await Promise.all(saved.map((blob) => blob.text()));
    const stand = texts.map((text) => text.startsWith("<svg") && text.includes('class="belief"') && !text.includes("var(--"));
    const decoded = texts.map((text) => {
      const image = new Image();
      image.src = `data:image/svg+xml,${encodeURIComponent(text)}`;
      return image.decode();
    });
    await Promise.all(decoded);
    check(saved.length === pictures && stand.every(Boolean), `it is saved as SVG that stands alone: ${stand}`);
    press(document.activeElement, "End");
    check(curtains().every((path) => path === ""), "at the end all is shown again");
  }

  /** Looks at who leads while one server takes over from another. */
  function failover() {
    const box = document.querySelector("svg.body");
    const led = [...box.querySelectorAll(".leader")].map((bar) => bar.parentElement.dataset.tip);
    check(led.length > 1 && /^s1 is the leader/.test(led[0]) && /^s2 is the leader/.test(led[1]), `it shows who leads: ${led}`);
    const gap = box.querySelector("rect.leaderless").parentElement.dataset.tip;
    check(/^No leader for .* until s2 becomes leader$/.test(gap), `and for how long nobody does: ${gap}`);
    check(box.querySelector(".message") !== null && document.querySelectorAll(".keys li").length > 8, "beside all that a run shows");
  }

  /** Takes steps in a model, and goes to a break and past it. */
  async function explorer() {
    const until = async (so) => { for (let count = 0; count < 100 && !so(); count += 1) await wait(50); };
    const caption = () => document.querySelector(".caption")?.textContent ?? "";
    const next = () => [...document.querySelectorAll("#next button")];
    await until(() => next().length);
    check(next().length > 1 && /Nothing has happened yet/.test(caption()), `it begins at the beginning: ${caption()}`);
    press(document.activeElement, "ArrowDown");
    press(document.activeElement, "ArrowRight");
    await until(() => /step 1/.test(caption()));
    check(/c2 requests L1/.test(caption()), `the keyboard chooses a step and takes it: ${caption()}`);
    press(document.activeElement, "ArrowLeft");
    await until(() => /Nothing/.test(caption()));
    check(/Nothing has happened yet/.test(caption()), `and takes it back: ${caption()}`);
    fire(document.querySelector("[data-breaks=mutual-exclusion]"), "click");
    await until(() => /breaks/.test(caption()));
    check(/mutual-exclusion violated/.test(caption()), `it goes to a break: ${caption()}`);
    check(document.querySelectorAll("rect.belief").length === 2, "its picture shows who believes to hold");
    const steps = location.hash.split(".").length;
    fire(next()[0], "click");
    await until(() => new RegExp(`After ${steps + 1} steps`).test(document.getElementById("about").textContent));
    check(location.hash.split(".").length === steps + 1 && next().length > 0, `and past it: ${location.hash}`);
    fire(document.querySelector(".row-item"), "click");
    await until(() => location.hash.split(".").length === 1);
    check(/c1 requests L1/.test(caption()) || location.hash.length === 2, `a click on the picture goes back: ${location.hash}`);
  }

  async function report() {
    const detail = document.getElementById("detail");
    check(detail.hidden, "nothing is open at first");
    const cell = document.querySelector("#matrix a.cell.broken");
    cell.click();
    await wait(120);
    check(!detail.hidden && detail.textContent.includes("runs with a violation"), "a field of the matrix opens what is behind it");
    check(cell.getAttribute("aria-current") === "true", "the field that is open is marked");
    const pair = detail.querySelector("a[href^='#pair/']");
    pair.click();
    await wait(120);
    check(detail.querySelectorAll("svg").length > 3, "a scenario of it has charts");
    const rows = [...detail.querySelectorAll("table")].at(-1).querySelectorAll("tbody tr").length;
    check(rows === 6, `and its runs: ${rows}`);
    detail.querySelector("a[href^='#run/']").click();
    await wait(200);
    check(detail.querySelector(".banner").textContent.includes("Violated in this run"), "a run of it says what broke");
    await diagram();
    check(document.querySelectorAll("#charts svg").length >= 4, "costs are charted");
    const only = document.getElementById("only");
    only.value = "U";
    only.dispatchEvent(new Event("change"));
    const shown = [...document.querySelectorAll(".where tr[data-name]")].filter((row) => !row.hidden);
    check(shown.length > 0 && shown.every((row) => row.querySelector("[title*=no-lost-update]")), "scenarios can be chosen by guarantee");
    await go("matrix");
    check(detail.hidden, "it closes");
    await go("pair/raft/%3Cscript%3E");
    check(detail.textContent.includes("Not in this report"), "an address that leads nowhere is said to");
    await go("run/ttl/calm/1%3B%20ls");
    const copied = detail.querySelector("[data-copy]")?.dataset.copy ?? "--seed '1; ls'";
    check(copied.endsWith("--seed '1; ls'"), `an address is no command: ${copied}`);
  }

  /** Opens whatever the page has an address for. */
  async function details() {
    const all = [...document.querySelectorAll("a[href^='#']")].map((link) => link.getAttribute("href"));
    const kinds = ["#cell/", "#pair/", "#run/"].map((kind) => [...new Set(all)].filter((link) => link.startsWith(kind)));
    for (const links of kinds) {
      check(links.length > 0, `there is something to open: ${links.length}`);
      for (const link of links.slice(0, 12)) {
        await go(link.slice(1));
        const title = document.querySelector("#detail h2");
        check(title !== null && !title.textContent.startsWith("Not "), `it opens: ${title?.textContent}`);
        // What is not quoted in a command must be a plain word.
        const commands = [...document.querySelectorAll("#detail [data-copy]")].map((button) => button.dataset.copy);
        const plain = commands.every((command) => /^[\w./ -]+$/.test(command.replace(/'[^']*'|\\'/g, "")));
        check(plain, `its commands do one thing: ${commands}`);
      }
    }
  }

  addEventListener("load", async () => {
    await wait(100);
    try {
      if (KIND === "report") await report();
      if (KIND === "details") await details();
      if (KIND === "answers") await answers();
      if (KIND === "run") await diagram();
      if (KIND === "player") await player(1);
      if (KIND === "twins") await player(2);
      if (KIND === "failover") failover();
      if (KIND === "explorer") await explorer();
    } catch (error) {
      troubles.push(`error ${error.stack}`);
    }
    const pale = faint().map((one) => one.outerHTML.slice(0, 80));
    check(pale.length === 0, `every text can be read: ${pale.slice(0, 3)}`);
    const markup = document.querySelectorAll("img, iframe, object, embed, form, [onerror], a[href^='javascript' i]");
    check(markup.length === 0 && !("hacked" in globalThis), `no text became markup: ${markup.length}`);
    const wide = document.documentElement.scrollWidth;
    const beyond = [...document.querySelectorAll("main *")].find((one) =>
      one.getBoundingClientRect().right > innerWidth + 1 && !one.closest(".scroll, .diagram-box"));
    check(wide <= innerWidth + 1, `the page is no wider than its window: ${wide} of ${innerWidth}, ${beyond?.outerHTML.slice(0, 80)}`);
    const asked = performance.getEntriesByType("resource").map((entry) => entry.name).filter((name) => !name.startsWith("data:"));
    check(asked.length === 0 || KIND === "explorer", `nothing is asked of a network: ${asked}`);
    check(troubles.length === 0, `no trouble: ${troubles.join("; ")}`);
    const paint = performance.getEntriesByType("paint").find((entry) => entry.name === "first-contentful-paint");
    if (paint && !("axe" in globalThis)) check(paint.startTime < 2000, `first paint after ${Math.round(paint.startTime)} ms`);
    // It takes longer than all the rest, and a page with a fault has failed anyway.
    if ("axe" in globalThis && found.every((line) => line.startsWith("ok: "))) {
      // It looks at each element for long, and the rows of a matrix are alike.
      document.querySelectorAll("tbody tr:nth-child(n + 12)").forEach((row) => row.remove());
      const { violations } = await axe.run(document);
      check(violations.length === 0, `nobody is kept out: ${violations.map((one) => `${one.id} ${one.nodes[0].html.slice(0, 80)}`)}`);
    }
    parent.postMessage(found.join("\n"), "*");
  });
}
