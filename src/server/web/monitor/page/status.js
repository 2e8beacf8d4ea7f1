// The status page: polls status.json and draws it. Data enters the document
// only as text nodes and attribute values, never as markup.
"use strict";

const POLL_MS = 2000;
const TIMEOUT_MS = 20000; // longer than the login throttle makes anyone wait
const CURRENT_MS = 8000; // older data is marked as that
const LATE_MS = 1000; // for an answer, if the data is older already
const MINUTE_MS = 60 * 1000;
const DAY_MS = 24 * 60 * MINUTE_MS;
const RATE_POINTS = 5; // a rate is the mean over this many points
const COLUMNS_NARROW = 17; // groups that fit beside the events
const COLUMNS_MAX = 100; // groups in the grid
const LAG_NOTABLE = 1000; // entries; less is normal under load
const STEPS_WITHOUT_GROUP = ["GROUP_NEW", "MEMBER_REMOVED", "FEATURE_RAISE"];
const SVG = "http://www.w3.org/2000/svg";

const STATES = {
  well: { tone: "good", colour: "#1a7f4e", sign: "M7 12.5l3.5 3.5L17 9" },
  changing: { tone: "info", colour: "#3564c9", sign: "M12 7v5l3.5 2" },
  trouble: { tone: "warning", colour: "#e0900b", sign: "M12 7v6m0 4v0" },
  stopped: { tone: "critical", colour: "#c2302f", sign: "M8 8l8 8m0-8l-8 8" },
};

// ---- the document ----

const $ = (selector) => document.querySelector(selector);

function fill(node, attributes, children) {
  for (const [name, value] of Object.entries(attributes))
    node.setAttribute(name, value);
  node.append(...children.flat().filter((child) => child || child === 0));
  return node;
}

const html = (tag, attributes = {}, ...children) =>
  fill(document.createElement(tag), attributes, children);

const svg = (tag, attributes = {}, ...children) =>
  fill(document.createElementNS(SVG, tag), attributes, children);

// Unchanged content stays, and with it the selection and an open tooltip.
function show(selector, ...children) {
  const node = $(selector);
  const fresh = fill(node.cloneNode(false), {}, children);
  if (!fresh.isEqualNode(node)) node.replaceChildren(...fresh.childNodes);
}

// ---- numbers and words ----

const capital = (text) => text.charAt(0).toUpperCase() + text.slice(1);

const withCode = (text) =>
  text.split("`").map((part, i) => (i % 2 ? html("code", {}, part) : part));

const number = (value) =>
  value.toLocaleString("en-US", {
    maximumFractionDigits: value < 1 ? 2 : value < 10 ? 1 : 0,
  });

const short = (value) =>
  value.toLocaleString("en-US", {
    notation: "compact",
    maximumFractionDigits: 0,
  });

const latency = (us) =>
  us < 1e6 ? `${number(us / 1e3)} ms` : `${number(us / 1e6)} s`;

function size(bytes) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  const power = Math.min(Math.floor(Math.log2(bytes || 1) / 10), 5);
  return `${number(bytes / 1024 ** power)} ${units[power]}`;
}

function duration(ms) {
  const [length, unit] = [
    [365 * DAY_MS, "years"],
    [DAY_MS, "days"],
    [60 * MINUTE_MS, "h"],
    [MINUTE_MS, "min"],
  ].find(([length]) => ms >= 2 * length) ?? [1000, "s"];
  return `${Math.max(Math.round(ms / length), 0)} ${unit}`;
}

const groupName = (group) => (group ? `group ${group}` : "directory");

// ---- the verdict ----

function verdictOf(status) {
  if (!status.health)
    return {
      state: STATES.changing,
      headline: "This node is not in a cluster yet",
      detail: "Run `murderctl init` or `murderctl join`.",
    };
  const { state, verdict } = status.health;
  const cut = verdict.includes("; ") ? verdict.lastIndexOf("; ") : verdict.length;
  return {
    state: STATES[state] ?? STATES.trouble,
    headline: capital(verdict.slice(0, cut))
      .replace(/^Trouble: /, "")
      .replace(/^NOT ALL IS SERVED/, "Not all is served"),
    detail: capital(verdict.slice(cut + 2)),
  };
}

function showVerdict(status) {
  const { state, headline, detail } = verdictOf(status);
  const icon =
    `<svg xmlns="${SVG}" viewBox="0 0 2 2">` +
    `<circle cx="1" cy="1" r="1" fill="${state.colour}"/></svg>`;
  const href = "data:image/svg+xml," + encodeURIComponent(icon);
  if ($("#icon").href !== href) $("#icon").href = href;
  document.title = `${headline} · Murder`;
  show(
    "#verdict",
    svg(
      "svg",
      { viewBox: "0 0 24 24", class: state.tone, "aria-hidden": true },
      svg("path", { d: state.sign }),
    ),
    html("div", {}, html("h1", {}, headline), html("p", {}, withCode(detail))),
  );
}

// Each fact is [id, label, text, tone].
function share(id, label, items, test, tone) {
  const count = items.filter(test).length;
  const text = items.length ? `${count} of ${items.length}` : "Unknown";
  return [id, label, text, count < items.length && tone];
}

function diskFact({ disk, name }) {
  const label = `Free disk on ${name}`;
  if (!disk) return ["disk", label, "Unknown"];
  const tone =
    (disk.free < disk.reserved && "critical") ||
    (disk.free < 4 * disk.reserved && "warning");
  return ["disk", label, size(disk.free), tone];
}

function backupFact(status, now) {
  const age = now - status.last_backup_ms;
  return status.last_backup_ms
    ? ["backup", "Last backup", `${duration(age)} ago`,
       (status.offsite?.late || age > 2 * DAY_MS) && "warning"]
    : ["backup", "Last backup", "Never", "warning"];
}

function certificateFact(status, now) {
  const left = status.certificate_expires_ms - now;
  if (!status.certificate_expires_ms)
    return ["certificate", "Certificate", "None"];
  return left > 0
    ? ["certificate", "Certificate", `${duration(left)} left`,
       left < 14 * DAY_MS && "warning"]
    : ["certificate", "Certificate", "Expired", "critical"];
}

function showFacts(status, now) {
  const facts = [
    share("nodes", "Nodes up", status.members ?? [],
          (member) => member.reachable, "warning"),
    share("groups", "Groups served", status.cluster_groups ?? [],
          (group) => group.leader, "critical"),
    ["mail", `Mail on ${status.name}`,
     status.bodies ? size(status.bodies.octets) : "Unknown"],
    diskFact(status),
    backupFact(status, now),
    certificateFact(status, now),
  ];
  show("#facts", facts.map(([id, label, text, tone]) =>
    html("div", {}, html("dt", {}, label),
         html("dd", { id: `fact-${id}`, class: tone || "" }, text))));
}

// Each is [tone, text, remedy].
function problemsOf(status) {
  const problems = (status.troubles ?? []).map((trouble) => [
    trouble.severity, `${trouble.name}: ${trouble.problem}`,
    capital(trouble.remedy),
  ]);
  if (status.health?.remedy)
    problems.unshift([status.health.state === "stopped" ? "critical" : "warning",
                      "What to do", capital(status.health.remedy)]);
  if ([status.bodies, ...status.groups].some((part) => part?.damaged))
    problems.push(["warning", `${status.name}: damaged data was found`,
                   "Run `murderctl verify`"]);
  for (const { zone, may_fail, why } of status.health?.zones ?? [])
    if (!may_fail)
      problems.push(["warning", `Zone ${zone || "(none)"} must not fail`,
                     capital(why)]);
  if (status.members?.length > 1)
    for (const what of status.health?.no_spare ?? [])
      problems.push(["info", `There is no spare ${what}`]);
  if (status.placement?.text)
    problems.push(["info", "Placement", capital(status.placement.text)]);
  const groupsByReason = new Map();
  for (const { step, why, group } of status.managers ?? []) {
    if (STEPS_WITHOUT_GROUP.includes(step)) problems.push(["info", why]);
    else groupsByReason.set(why, [...(groupsByReason.get(why) ?? []), group]);
  }
  for (const [why, groups] of groupsByReason) {
    const which = groups.length > 1
      ? `${groups.length} groups` : capital(groupName(groups[0]));
    problems.push(["info", `${which}: ${why}`]);
  }
  for (const move of status.user_moves ?? [])
    problems.push([
      "info", `Moving ${move.shared ? "shared folder" : "user"} ${move.text}`,
    ]);
  return problems;
}

function showProblems(status) {
  show("#problems", problemsOf(status).map(([tone, text, remedy]) =>
    html("li", {}, html("p", { class: `dot ${tone}` }, text),
         remedy && html("p", {}, withCode(remedy)))));
}

function showChecks({ checks = [] }) {
  $("#checks").hidden = checks.length === 0;
  show("#checks table", html("tbody", {}, checks.map(({ name, check, state, text }) =>
    html("tr", {}, html("th", { scope: "row" }, name), html("td", {}, check),
         html("td", { class: `dot ${state === "ok" ? "good" : state}` }, state.toUpperCase()),
         html("td", {}, text)))));
}

// ---- charts ----

const rate = (key) => (_, i, points) => {
  const recent = points.slice(Math.max(i + 1 - RATE_POINTS, 0), i + 1);
  const sum = (name) => recent.reduce((all, point) => all + point[name], 0);
  return (1000 * sum(key)) / (sum("span_ms") || 1);
};

// A series has no value (null) where nothing was measured. `least` is the top
// of the scale while the node is quiet.
const CHARTS = [
  { id: "commands", title: "IMAP commands", format: number, least: 1,
    series: [{ unit: "per second", value: rate("commands") }] },
  { id: "latency", title: "IMAP latency", format: latency, least: 1000,
    series: [{ unit: "median", value: (point) => point.median_us || null },
             { unit: "p99", value: (point) => point.p99_us || null }] },
  { id: "deliveries", title: "Deliveries", format: number, least: 1,
    series: [{ unit: "per second", value: rate("deliveries") }] },
  { id: "connections", title: "Client connections", format: number, least: 1,
    series: [{ unit: "open", value: (point) => point.connections }] },
];

// The next of 1, 2, 3, 5, 10, 20, ...
function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * [1, 2, 3, 5, 10].find((step) => step * power >= value);
}

// The paths of one series in a box of 100 by 100, with gaps where it has none.
function curve(points, values, span, top) {
  const runs = [[]];
  for (const [i, point] of points.entries()) {
    if (values[i] === null) {
      runs.push([]);
      continue;
    }
    const x = 100 - (100 * (point.age_ms - points.at(-1).age_ms)) / span;
    const y = 100 - (100 * values[i]) / top;
    runs.at(-1).push([x.toFixed(2), y.toFixed(2)]);
  }
  const path = (draw) => runs.filter((run) => run.length).map(draw).join("");
  return [
    svg("path", { class: "area", d: path((run) =>
      `M${run[0][0]},100L${run.join("L")}V100z`) }),
    svg("path", { class: "curve", d: path((run) => `M${run.join("L")}h0`) }),
  ];
}

function chart({ id, title, format, least, series }, points, span) {
  const values = series.map(({ value }) => points.map(value));
  const top = roundUp(Math.max(least, ...values.flat()));
  const readings = series.map(({ unit }, i) => {
    const last = values[i].slice(-RATE_POINTS)
      .findLast((value) => value !== null) ?? null;
    return html("span", { class: `series${i} ${series[1] ? "keyed" : ""}` },
                html("b", {}, last === null ? "–" : format(last)),
                html("small", {}, unit));
  });
  return html(
    "figure", { id: `chart-${id}`, class: "card" },
    html("figcaption", {}, title),
    html("div", { class: "reading" }, readings),
    html("div", { class: "scale" }, format(top)),
    svg("svg",
        { viewBox: "0 0 100 100", preserveAspectRatio: "none",
          "aria-hidden": true },
        svg("path", { class: "rule", d: "M0,0H100M0,50H100M0,100H100" }),
        values.map((one, i) => svg("g", { class: `series${i}` },
                                   curve(points, one, span, top)))),
    html("div", { class: "scale" },
         html("span", {}, `${span / MINUTE_MS} min ago`),
         html("span", {}, "now")),
  );
}

function showCharts({ status, history }) {
  const covered = history.length ? history[0].age_ms - history.at(-1).age_ms : 0;
  const span = Math.min(Math.ceil(covered / MINUTE_MS) || 1, 10) * MINUTE_MS;
  const points = history.filter(
    (point) => point.age_ms - history.at(-1).age_ms <= span);
  show("#load h2", "Load", html("span", {}, `on ${status.name || "this node"}`));
  show("#charts", CHARTS.map((one) => chart(one, points, span)));
}

// ---- nodes and groups ----

// [class, sign, description]
function replicaState(member, replica) {
  if (!replica) return ["none", "·", "no replica"];
  if (!member.reachable) return ["down", "×", "the node is unreachable"];
  if (replica.parked) return ["down", "×", "parked"];
  if (replica.leader) return ["leader", "L", "leader"];
  if (replica.wanted === "gone") return ["leaving", "−", "leaving"];
  if (!replica.serving) return ["joining", "+", "joining"];
  if (!replica.open) return ["down", "×", "not open"];
  if (!replica.lag) return [replica.wanted, "", replica.wanted];
  return [
    replica.lag < LAG_NOTABLE ? replica.wanted : "behind",
    short(replica.lag),
    `${replica.wanted}, ${number(replica.lag)} entries behind`,
  ];
}

// [tone, note]
function memberState(member, troubles) {
  const trouble = troubles.find(({ node }) => node === member.node);
  if (!member.reachable) return ["critical", "unreachable"];
  if (trouble) return [trouble.severity, trouble.kind.replaceAll("_", " ")];
  return member.state === "active" ? ["good", ""] : ["info", member.state];
}

function memberHead(member, troubles) {
  const silent = member.heard_ms && ` for ${duration(member.heard_ms)}`;
  const [tone, note] = memberState(member, troubles);
  const about = [...member.roles, member.zone && `zone ${member.zone}`,
                 member.version && `version ${member.version}`];
  return html(
    "th", { scope: "row", class: tone },
    html("span", { class: "dot", title: member.name }, member.name),
    note && html("em", {}, note),
    html("small", {}, member.reachable || !silent
      ? about.filter(Boolean).join(", ") : `silent${silent}`),
  );
}

// Of too many groups: the directory, those without a leader, those that lag.
function columnsOf(groups) {
  const rank = ({ group, leader, replicas }) => {
    if (group === 0) return 0;
    if (!leader) return 1;
    return replicas.some((one) => !one.open || one.lag >= LAG_NOTABLE) ? 2 : 3;
  };
  return [...groups].sort((a, b) => rank(a) - rank(b)).slice(0, COLUMNS_MAX)
    .sort((a, b) => a.group - b.group);
}

function memberRow(member, columns, { cluster_groups: groups, troubles }) {
  const own = ({ replicas }) => replicas.find(({ node }) => node === member.node);
  const lags = groups.map((group) => own(group)?.lag)
    .filter((lag) => member.reachable && lag !== undefined);
  const cells = columns.map((column) => {
    const { group } = column;
    const [kind, sign, text] = replicaState(member, own(column));
    const title = `${capital(groupName(group))} on ${member.name}: ${text}`;
    return html("td", {}, html("i", {
      class: `cell ${kind}`, role: "img", title, "data-group": group,
    }, sign));
  });
  // As in `murderctl status`, the directory does not count.
  const leads = groups.filter((one) => one.group && one.leader === member.node);
  return html(
    "tr", { "data-node": member.node }, memberHead(member, troubles),
    html("td", { class: "figure leads" }, leads.length),
    html("td", { class: "figure lag" },
         lags.length ? number(Math.max(...lags)) : "–"),
    cells,
  );
}

function showGrid(status) {
  const { members = [], cluster_groups: groups = [] } = status;
  const columns = columnsOf(groups);
  $("main").classList.toggle("wide", groups.length > COLUMNS_NARROW);
  show("#cluster h2", "Nodes and groups", columns.length < groups.length &&
       html("span", {}, `${columns.length} of ${groups.length} groups shown`));
  const head = (text, attributes) =>
    html("th", { scope: "col", ...attributes }, text);
  show(
    "#grid",
    html("thead", {}, html(
      "tr", {}, head("Node"),
      head("Leads", { class: "figure", title: "Mail groups that it leads" }),
      head("Lag", { class: "figure lag", title: "Entries behind, at most" }),
      columns.map(({ group, leader }) => head(group || "Dir", {
        class: leader ? "" : "critical",
        title: capital(groupName(group)) + (leader ? "" : ": no leader"),
      })))),
    html("tbody", {}, members.map((one) => memberRow(one, columns, status))),
  );
}

// ---- events ----

function showEvents(events, now) {
  show("#events", events.map(({ at_ms: at, level, text }) => {
    const date = new Date(at);
    const when = now - at < DAY_MS
      ? date.toLocaleTimeString([], { hourCycle: "h23" })
      : date.toLocaleDateString([], { month: "short", day: "numeric" });
    return html(
      "li", { class: `dot ${level}` }, html("span", {}, text),
      html("time",
           { datetime: date.toISOString(), title: date.toLocaleString() },
           when));
  }));
}

// ---- polling ----

function showAll(data) {
  const { status, now_ms: now } = data;
  show("#node", [status.name, `version ${status.version}`,
                 status.upgrade_held && `feature level held at ${status.feature_level}`,
                 `up ${duration(now - data.started_ms)}`]
    .filter(Boolean).join(" · "));
  showVerdict(status);
  showFacts(status, now);
  showProblems(status);
  showChecks(status);
  showCharts(data);
  showGrid(status);
  showEvents(data.events, now);
  $("#facts").hidden = !status.health;
  $("#cluster").hidden = !status.members;
  $("main").hidden = false;
}

// Old data stays visible, but must not pass for current.
function showConnection(problem) {
  $("#offline").hidden = !problem;
  $("main").classList.toggle("stale", Boolean(problem));
  $("#live").className = problem ? "dot critical" : "dot good";
  show("#live", problem ? "Offline" : "Live");
  show("#offline", problem);
  if (!problem) return;
  document.title = "Offline · Murder";
  $("#icon").href = "data:,";
}

async function poll(lastAnswer) {
  const since = lastAnswer
    ? ` The data below is from ${lastAnswer.toLocaleString()}.` : "";
  const late = setTimeout(
    showConnection,
    lastAnswer ? Math.max(lastAnswer - Date.now() + CURRENT_MS, LATE_MS) : CURRENT_MS,
    `This node does not answer; try another one.${since}`);
  try {
    // fetch() refuses a URL with credentials, which the page's may have.
    const url = new URL("status.json", location.origin + location.pathname);
    const response = await fetch(url, {
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    if ([401, 403, 429].includes(response.status)) {
      // More attempts would count as failed logins.
      showConnection(`Access was refused. Reload the page to log in.${since}`);
      return;
    }
    if (response.ok) {
      showAll(await response.json());
      showConnection("");
      lastAnswer = new Date();
    } else {
      showConnection(`This node answers with ${response.status}.${since}`);
    }
  } catch (error) {
    console.warn(error);
    showConnection(`This node does not answer; try another one.${since}`);
  } finally {
    clearTimeout(late);
  }
  setTimeout(poll, POLL_MS, lastAnswer);
}

poll();
