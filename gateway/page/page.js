"use strict";
const byId = (id) => document.getElementById(id);

/* ---- asking ---- */

/* Of who looks at the page, and nowhere but here: it is gone with the page. */
let key = "";

const SILENCE_MS = 3000; /* then the page no longer vouches for what it shows */
const PATIENCE_MS = 15000; /* and then a request is given up */
const SILENT = "This node does not respond; try another node.";

/* The answer and its text. A machine that freezes or loses its cable closes no connection. */
async function get(path, options) {
  try {
    const response = await fetch(path, { ...options, signal: AbortSignal.timeout(PATIENCE_MS) });
    return [response, await response.text()];
  } catch (error) {
    throw ["TimeoutError", "AbortError"].includes(error.name)
      ? new Error(SILENT) : error;
  }
}

/* The results in the order of the calls; an Error where one was refused. */
async function ask(...calls) {
  const [response, text] = await get("/v1", { method: "POST",
    headers: { "Content-Type": "application/json",
      ...(key && { Authorization: "Bearer " + key }) },
    body: JSON.stringify(calls.map(([method, params], id) =>
      ({ jsonrpc: "2.0", id, method, params }))) });
  byId("login").hidden = response.status !== 401;
  if (response.status === 401) {
    throw Object.assign(new Error(key ? "This API key was rejected: log in with another."
      : "Log in with your API key to see this cluster."), { needsKey: true });
  }
  if (!(response.headers.get("Content-Type") || "").startsWith("application/json")) {
    throw new Error(text.trim() || "HTTP status " + response.status);
  }
  return JSON.parse(text).map((reply) => reply.error
    ? Object.assign(new Error(reply.error.message), reply.error) : reply.result);
}

/* One that must succeed. */
async function need(method, params) {
  const [result] = await ask([method, params]);
  if (result instanceof Error) { throw result; }
  return result;
}

let behindSeconds = 0;

/* The page reads this node's own copy. A warning where that may be old, else "". */
async function doubt() {
  const [response, text] = await get("/readyz", { cache: "no-store" });
  const why = response.status === 503 ? text.trim()
    : behindSeconds > 1 ? span(behindSeconds) + " behind the leader" : "";
  return why && "This may be out of date; compare with another node. This one is " + why + ".";
}

/* ---- texts ---- */

/* In groups of three, on a text of digits; a line that is too long breaks between them. */
const grouped = (digits) => String(digits).replace(/\B(?=(\d{3})+$)/g, "\u2009");

const scales = new Map();

/* Amounts are strings of minor units: the point is set in the text, no number is ever made. */
function money(amount, currency) {
  const scale = scales.get(currency);
  if (amount === undefined || amount === null) { return "-"; }
  if (scale === undefined) { return amount + " minor units of " + (currency || "?"); }
  const sign = amount.startsWith("-") ? "\u2212" : "";
  const digits = amount.replace("-", "").padStart(scale + 1, "0");
  const whole = digits.slice(0, digits.length - scale);
  return sign + grouped(whole) + (scale > 0 ? "." + digits.slice(-scale) : "") + " " + currency;
}

async function learnScales(currencies) {
  for (let cursor; currencies.some((one) => one && !scales.has(one)) && cursor !== null;) {
    const page = await need("currency.list", { limit: 1000, stale: true,
      ...(cursor && { cursor }) });
    page.currencies.forEach((one) => scales.set(one.code, one.scale));
    cursor = page.cursor;
  }
}

const moment = (time) => time ? time.slice(0, 19).replace("T", " ") + " UTC" : "-";

function span(seconds) {
  const units = [["days", 86400], ["hours", 3600], ["min", 60], ["s", 1]];
  const [unit, size] = units.find(([, one]) => Math.abs(seconds) >= 2 * one) || units[3];
  return Math.trunc(seconds / size) + " " + unit;
}

function size(bytes) {
  const units = [["TB", 2 ** 40], ["GB", 2 ** 30], ["MB", 2 ** 20]];
  const [unit, one] = units.find(([, least]) => bytes >= 10 * least) || units[2];
  return Math.floor(bytes / one) + " " + unit;
}

/* What a refusal says, its amounts as people write them. */
function reason(error) {
  const data = error.data || {};
  const what = { insufficient_funds: "insufficient funds",
    exceeds_original: "exceeds the original payment" }[data.code];
  return what === undefined || data.available === undefined ? error.message
    : what + ": " + money(data.available, data.currency) + " of "
      + money(data.needed, data.currency);
}

/* ---- elements ---- */

/* Texts become text nodes: no name or reference can be markup. */
function make(tag, traits, ...children) {
  const item = Object.assign(document.createElement(tag), traits);
  item.append(...children);
  return item;
}

const WORD_MAX = 16; /* a longer text may be broken anywhere, so that its table fits */

const link = (kind, id, text) => make("a", { href: "#" + kind + "/" + encodeURIComponent(id),
  className: (text || id).length > WORD_MAX ? "long" : "" }, text || id);

/* heads: "name", or ">name" for numbers. A cell: text, element, or [text or element, class]. The
 * roles stay where a narrow screen shows rows as blocks. */
function table(heads, rows) {
  const kind = (head) => head.startsWith(">") ? "number" : "";
  const name = (head) => head.replace(">", "");
  const cell = (value, index) => {
    const [content, look] = Array.isArray(value) ? value : [value, ""];
    const item = make("td", { role: "cell", className: kind(heads[index]) + " " + look }, content);
    item.dataset.name = name(heads[index]);
    return item;
  };
  return make("table", { role: "table" },
    make("thead", { role: "rowgroup" }, make("tr", { role: "row" }, ...heads.map((head) =>
      make("th", { role: "columnheader", scope: "col", className: kind(head) }, name(head))))),
    make("tbody", { role: "rowgroup" }, ...rows.map((row) =>
      make("tr", { role: "row" }, ...row.map(cell)))));
}

const shown = new Map();

/* Only what has changed is made anew: focus and selection stay, and nothing is read out twice. */
function show(id, value, build) {
  const key = JSON.stringify(value);
  if (shown.get(id) !== key) {
    const focused = byId(id).querySelector("a:focus");
    shown.set(id, key);
    byId(id).replaceChildren(...build(value));
    const twin = focused && [...byId(id).querySelectorAll("a")]
      .find((one) => one.hash === focused.hash);
    if (twin) { twin.focus({ preventScroll: true }); }
  }
}

/* ---- the cluster ---- */

function nodeRow(node, status) {
  const has = (code) => status.problems.some((one) => one.code === code && one.node === node.id);
  const mark = (text, code) => has(code) ? [text + " !", "warn"] : text;
  const name = node.id + (node.id === status.node ? " (this)" : "");
  if (!node.reachable) {
    return [name, ["unreachable since " + moment(node.heard), "bad"], "-", "-", "-", "-", "-", "-",
      node.version || "-", "-"];
  }
  const now = Date.parse(status.nodes.find((one) => one.id === status.node).heard);
  const until = (time) => time ? span((Date.parse(time) - now) / 1000) : "-";
  const clock = Math.round(node.clock_offset_ns / 1e6);
  return [name, node.role,
    status.leader === null || node.id === status.leader ? "-"
      : mark(span(node.behind_seconds), "node_behind"),
    mark(node.digest.slice(0, 8) + " at " + node.seq, "digest_differs"),
    mark(size(node.disk_free_bytes), "disk_low"),
    mark(size(node.memory_bytes) + " of " + size(node.memory_limit_bytes), "memory_high"),
    mark((clock > 0 ? "+" : "") + (Math.abs(clock) < 10000 ? clock + " ms" : span(clock / 1000)),
      "clock_off"),
    mark(until(node.certificate_ends), "certificate_ends"), node.version || "-",
    moment(node.started)];
}

function showStatus(status) {
  const worst = !status.payments_accepted ? "bad" : status.problems.length > 0 ? "warn" : "good";
  document.title = (worst === "good" ? "" : "! ") + status.cluster + " - payledger";
  byId("cluster").textContent = status.cluster;
  byId("about").textContent = "node " + status.node + " of " + status.members + ", version "
    + status.version;
  byId("summary").className = worst;
  behindSeconds = status.nodes.find((one) => one.id === status.node).behind_seconds;
  show("summary", status.summary, (text) => [text]);
  show("problems", status.problems.filter((one) => one.text !== status.summary), (problems) =>
    problems.map((one) => one.over ? make("li", { className: "soft" },
      (one.severity === "error" ? "Was an error, " : "Was a notice, ") + one.text)
      : make("li", {}, make("strong",
        { className: one.severity === "error" ? "bad" : "warn" },
        one.severity === "error" ? "Error: " : "Notice: "), one.text + " ",
      make("span", { className: "soft" }, "(" + one.help + ")"))));
  show("nodes", status.nodes.map((node) => nodeRow(node, status)), (rows) => [table(["node", "role",
    ">behind", "digest at seq", ">disk free", ">memory", ">clock", ">certificate", "version",
    "up since"], rows)]);
}

let samples = [];

/* Each node counts all payments. */
function showRates(status) {
  const now = { at: performance.now() / 1000, posted: status.counters.payments_posted,
    refused: status.counters.payments_refused };
  if (samples.some((old) => Object.keys(now).some((name) => now[name] < old[name]))) {
    samples = []; /* the node began anew */
  }
  samples = [...samples.filter((old) => now.at - old.at < 6), now];
  const first = samples[0];
  const rate = (name) => now.at > first.at
    ? ((now[name] - first[name]) / (now.at - first.at)).toFixed(1) : "-";
  const { all, overloaded, unknown } = status.errors_last_minute;
  byId("rates").textContent = "Payments per second: " + rate("posted") + ". Refused: "
    + rate("refused") + ". Errors in the last minute: overloaded " + overloaded
    + ", unknown " + unknown + ", others " + Math.max(all - overloaded - unknown, 0) + ".";
}

function showMoney(answer) {
  answer.totals.forEach((one) => scales.set(one.currency, one.scale));
  show("money", answer.totals, (totals) => [table(["currency", ">accounts", ">debits", ">credits",
    ">held", "books"], totals.map((one) => [one.currency, grouped(one.accounts),
    money(one.debits_posted, one.currency), money(one.credits_posted, one.currency),
    money(one.debits_held, one.currency),
    one.debits_posted === one.credits_posted && one.debits_held === one.credits_held
      ? ["balanced", "good"] : ["NOT BALANCED", "bad"]]))]);
  byId("more").hidden = answer.cursor === null;
}

const newestRefusals = { types: ["payment.refused"], order: "newest" };
const refusalHeads = ["time", "from", "to", "why", "payment"];

async function refusalRows(events) {
  await learnScales(events.map((one) => one.error.data && one.error.data.currency));
  return events.map((one) => {
    const atFault = /^(?:legs|amounts)\[(\d+)\]/.exec(one.error.data.param || "");
    const leg = (one.legs || [])[atFault ? atFault[1] : 0] || {};
    return [moment(one.time), leg.debit ? link("account", leg.debit) : "-",
      leg.credit ? link("account", leg.credit) : "-", reason(one.error),
      link("payment", one.id, one.reference || one.id)];
  });
}

async function showRefusals(answer) {
  const rows = await refusalRows(answer.events);
  byId("refused").hidden = false;
  /* New rows would push away the one that somebody has reached by keyboard. */
  byId("paused").hidden = byId("refusals").querySelector(":focus-visible") === null;
  if (!byId("paused").hidden) { return; }
  show("refusals", answer.events.map((one) => one.seq), () =>
    [rows.length > 0 ? table(refusalHeads, rows) : make("p", {}, "None.")]);
}

/* For a user who does not see all accounts. */
async function showOwn() {
  const page = await need("account.list", { limit: 25, stale: true });
  page.accounts.forEach((one) => scales.set(one.currency, one.scale));
  document.title = "payledger";
  byId("about").textContent = "";
  byId("summary").className = "";
  show("summary", "You see your own accounts and payments.", (text) => [text]);
  show("problems", [], () => []);
  show("accounts", [page.accounts, page.cursor], ([accounts, more]) => [
    table(["account", ">posted", ">available"], accounts.map((one) => [link("account", one.id),
      money(one.posted, one.currency), money(one.available, one.currency)])),
    ...(more ? [make("p", { className: "soft" }, "Find the others by their ids.")] : [])]);
}

function showFailure(error) {
  byId("summary").className = error.needsKey ? "" : "bad";
  show("summary", (error.needsKey ? "" : "No response from this node: ") + error.message,
    (text) => [text]);
  if (error.needsKey) { byId("about").textContent = ""; }
  document.title = (error.needsKey ? "" : "! ") + document.title.replace(/^! /, "");
  document.body.className = "old";
}

async function refresh() {
  const silence = setTimeout(showFailure, SILENCE_MS, new Error(SILENT));
  try {
    const [status, totals, refusals] = await ask(["cluster.status", {}],
      ["ledger.totals", { limit: 100, stale: true }],
      ["event.list", { ...newestRefusals, limit: 5, stale: true }]);
    const limited = status instanceof Error && (status.data || {}).code === "not_allowed";
    if (status instanceof Error && !limited) { throw status; }
    byId("own").hidden = !limited;
    byId("whole").hidden = limited;
    if (limited) {
      await showOwn();
    } else {
      showStatus(status);
      showRates(status);
    }
    if (totals instanceof Error) {
      show("money", totals.message, (text) => [make("p", {}, "Not available: " + text + ".")]);
    } else {
      showMoney(totals);
    }
    if (!(refusals instanceof Error)) { await showRefusals(refusals); }
    show("doubt", await doubt(), (text) => [text]);
    document.body.className = "";
  } catch (error) {
    showFailure(error);
  }
  clearTimeout(silence);
  /* Such a user may have one request a second, and needs some for finding. */
  setTimeout(refresh, byId("own").hidden ? 1000 : 5000);
}

/* ---- finding ---- */

/* With each leg's ceiling, raises, captures and refunds, where it has any. */
function legsTable(legs) {
  const taken = ["asked", "raised", "captured", "refunded"]
    .filter((name) => legs.some((leg) => leg[name]));
  return table(["from", "to", ">amount", ...taken.map((name) => ">" + name),
    ">payer's balance then", ">payee's balance then"], legs.map((leg) => [
    link("account", leg.debit), link("account", leg.credit),
    ...[leg.amount, ...taken.map((name) => leg[name] || "0"), leg.debit_balance, leg.credit_balance]
      .map((amount) => money(amount, leg.currency))]));
}

/* A row for each leg. */
const followerRows = (payment) => (payment.legs.length > 0 ? payment.legs : [{}]).map((leg) =>
  [moment(payment.time), payment.kind, payment.status,
    ...[leg.debit, leg.credit].map((account) => account ? link("account", account) : "-"),
    money(leg.amount, leg.currency), link("payment", payment.id, payment.reference)]);

const CAPTURES_MAX = 8; /* whose refunds are shown with their hold */

/* What followed a payment, newest first. Of a hold it is each capture that is refunded. */
async function followers(id, page) {
  const captures = page.payments.filter((one) => one.kind === "capture" && one.status === "posted");
  const pages = [page];
  for (const capture of captures.slice(0, CAPTURES_MAX)) {
    pages.push(await need("payment.list", { original: capture.id, stale: true }));
  }
  const rows = pages.flatMap((one) => one.payments).sort((a, b) => b.seq - a.seq)
    .flatMap(followerRows);
  const partial = captures.length > CAPTURES_MAX || pages.some((one) => one.cursor !== null);
  return rows.length === 0 ? [] : [make("h3", {}, "Linked payments, newest first"),
    table(["time", "kind", "status", "from", "to", ">amount", "payment"], rows),
    ...(partial ? [make("p", {}, "These are the newest; ",
      make("code", {}, "payledger payment get " + id), " lists all.")] : [])];
}

function paymentSentence(payment) {
  const at = " at " + moment(payment.time);
  const end = payment.ends_at ? " It expires at " + moment(payment.ends_at) + "." : "";
  if (payment.status === "pending") {
    return "Not paid yet: pending approval since " + moment(payment.time) + " ("
      + payment.approvals.map((one) => one.rule + ": " + one.by.length + " of " + one.need)
        .join(", ") + "). If not approved, it is refused at " + moment(payment.ends_at) + ".";
  }
  return payment.status === "refused" ? "Refused" + at + ": " + reason(payment.error) + "."
    : payment.status === "held" ? "Held" + at + "." + end
      : payment.status === "posted" ? "Posted" + at + "."
        : payment.status === "raised" ? "Raised the hold" + at + "."
          : "Held" + at + ", then " + payment.status + ".";
}

async function showPayment(id) {
  const [payment, after] = await ask(["payment.get", { id, stale: true }],
    ["payment.list", { original: id, stale: true }]);
  if (payment instanceof Error) { throw payment; }
  const legs = payment.legs || [];
  await learnScales([...legs.map((leg) => leg.currency),
    payment.error && payment.error.data && payment.error.data.currency]);
  const notes = [["reference", payment.reference], ["effective at", payment.effective_at],
    ["metadata", payment.metadata && JSON.stringify(payment.metadata)], ["seq", payment.seq],
    ["sent by", payment.by]];
  const followed = after instanceof Error ? [] : await followers(id, after).catch((error) =>
    [make("p", { className: "warn" }, "Cannot read the linked payments: " + error.message)]);
  return [make("p", { className: payment.status === "refused" ? "bad" : "" },
    paymentSentence(payment)),
  ...(payment.original ? [make("p", {}, "Original: ", link("payment", payment.original))] : []),
  legsTable(legs),
  ...notes.filter(([, value]) => value !== undefined).map(([name, value]) =>
    make("p", {}, make("span", { className: "soft" }, name + ": "), String(value))),
  ...followed];
}

/* As the account sees each of its legs. */
function historyRows(account, payments) {
  const rows = [];
  for (const payment of payments) {
    for (const leg of [...payment.legs].reverse()) {
      for (const side of ["credit", "debit"].filter((one) => leg[one] === account.id)) {
        const other = side === "debit" ? "credit" : "debit";
        const holds = ["hold", "raise"].includes(payment.kind) || payment.status === "pending";
        const sign = holds ? "held "
          : payment.kind === "release" || payment.status === "refused" ? "freed "
          : side === account.normal ? "+" : "\u2212";
        rows.push([moment(payment.time), sign + money(leg.amount, account.currency),
          money(leg[side + "_balance"], account.currency), link("account", leg[other]),
          link("payment", payment.id, payment.reference || payment.id)]);
      }
    }
  }
  return rows;
}

const SEARCH_MS = 5000;

/* A list that grows by a page with each press of its button. The node looks at a bounded number of
 * records for a page, so many may be empty: those are passed over, for SEARCH_MS a press. */
async function paged(method, params, heads, rows, command) {
  const list = make("div", {});
  const note = make("p", {});
  const older = make("button", { type: "button" }, "Older");
  const hash = location.hash;
  let cursor;
  let searching = false;
  /* True where it found something, or the end. */
  const more = async () => {
    const page = await need(method, { ...params, limit: 25, stale: true,
      ...(cursor && { cursor }) });
    const found = await rows(page);
    cursor = page.cursor;
    older.hidden = cursor === null;
    if (found.length > 0) { list.append(table(heads, found)); }
    note.textContent = found.length > 0 ? "" : cursor === null ? "No more."
      : "Looking further back\u2026";
    return found.length > 0 || cursor === null;
  };
  const search = async () => {
    if (searching) { return; }
    searching = true;
    const end = performance.now() + SEARCH_MS;
    try {
      while (hash === location.hash && !await more()) {
        if (performance.now() > end || !byId("own").hidden) { /* such a user may have a rate */
          note.replaceChildren("None so far. Look further back, or begin at a time: ",
            make("code", {}, command + " --from DATE"));
          break;
        }
      }
    } catch (error) {
      note.textContent = "None so far: " + error.message;
    }
    searching = false;
  };
  older.addEventListener("click", search);
  if (!await more()) { search(); } /* the rest of the page does not wait for it */
  return [list, note, older];
}

async function showAccount(id) {
  const account = await need("account.get", { id, stale: true });
  scales.set(account.currency, account.scale);
  const payments = await paged("payment.list", { account: id },
    ["time", ">change", ">balance", "with", "payment"],
    (page) => historyRows(account, page.payments), "payledger history " + id);
  const refusals = await paged("event.list", { ...newestRefusals, accounts: [id] }, refusalHeads,
    (page) => refusalRows(page.events), "payledger events --type payment.refused --account " + id);
  const amount = (name) =>
    make("span", { className: "amount" }, money(account[name], account.currency));
  return [make("p", {}, make("strong", {}, ...(account.available === null ? ["No limit"]
    : [amount("available"), " available"])), ", ", amount("posted"), " posted, ", amount("held"),
  " held. The account is " + account.state + "."), make("h3", {}, "Payments, newest first"),
  ...payments, make("h3", {}, "Refused, newest first"), ...refusals];
}

const views = { payment: ["Payment", showPayment], account: ["Account", showAccount] };

/* What the address asks for: #payment/ID or #account/ID. */
async function follow() {
  const [kind, rest] = location.hash.slice(1).split("/");
  const found = byId("found");
  const view = Object.hasOwn(views, kind) ? views[kind] : null;
  found.hidden = view === null;
  if (view === null) { return; }
  const head = make("h2", { tabIndex: -1 }, view[0] + " " + decodeURIComponent(rest || ""));
  const close = make("p", {}, make("a", { href: "#" }, "Close"));
  const hash = location.hash;
  let parts;
  let warning = ""; /* stays with what was found, which is not read again */
  try {
    warning = await doubt();
    parts = await view[1](decodeURIComponent(rest || ""));
  } catch (error) {
    parts = [make("p", { className: "bad" }, error.message)];
  }
  if (hash === location.hash) {
    found.replaceChildren(head, make("p", { className: "warn" }, warning), ...parts, close);
    if (document.activeElement !== byId("key")) { head.focus(); } /* not while a key is typed */
  }
}

/* Only who is paid keeps his reference, so no index has those of refusals: they are looked through,
 * the newest first, for SEARCH_MS. Gives the refusal, or what to say of the search. */
async function refusalOf(reference) {
  const end = performance.now() + SEARCH_MS;
  for (let cursor; ;) {
    const page = await need("event.list", { ...newestRefusals, limit: 1000, stale: true,
      ...(cursor && { cursor }) });
    const refusal = page.events.find((one) => one.reference === reference);
    cursor = page.cursor;
    if (refusal || cursor === null) { return refusal || ""; }
    if (performance.now() > end || !byId("own").hidden) { /* such a user may have a rate */
      return "Only recent refusals were searched: try the payer\u2019s account. ";
    }
  }
}

async function find(text) {
  if (/^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i.test(text)) {
    return "#payment/" + text.toLowerCase();
  }
  const [account, payment] = await ask(["account.get", { id: text, stale: true }],
    ["payment.get", { reference: text, stale: true }]);
  if (!(account instanceof Error)) { return "#account/" + encodeURIComponent(text); }
  if (!(payment instanceof Error)) { return "#payment/" + payment.id; }
  const unsure = [account, payment].find((error) => (error.data || {}).retryable);
  if (unsure) { throw new Error("This node cannot search right now: " + unsure.message + "."); }
  const refusal = await refusalOf(text);
  if (refusal.id) { return "#payment/" + refusal.id; }
  throw new Error("No payment, account or reference \u201c" + text + "\u201d was found. " + refusal
    + await doubt());
}

byId("login").addEventListener("submit", (event) => {
  event.preventDefault();
  key = byId("key").value.trim();
  byId("key").value = "";
  follow();
});

let finds = 0; /* one that takes long must not replace what was asked for later */

byId("find").addEventListener("submit", (event) => {
  event.preventDefault();
  const text = byId("wanted").value.trim();
  if (text === "") { return; }
  const note = (look, words) => {
    byId("found").hidden = false;
    byId("found").replaceChildren(make("p", { className: look, role: "alert" }, words));
  };
  const mine = ++finds;
  note("soft", "Looking\u2026");
  find(text).then((hash) => {
    if (mine !== finds) { return; }
    if (hash === location.hash) { return follow(); }
    location.hash = hash;
  }).catch((error) => mine === finds && note("bad", error.message));
});
addEventListener("hashchange", () => { finds++; follow(); });
follow();
refresh();
