// The cluster: its health, nodes and migrations.

import { api, get, path } from "./api.js";
import { serverNow } from "./server.js";
import { ask, badge, button, card, checkboxes, checked, copyable, done, empty, field, h, heading,
  hint, lines, live, note, notify, primary, prose, shortfallNote, table, text, twoLines, usage }
  from "./ui.js";
import { DAY_MS, capital, count, duration, number, size, time } from "./words.js";

const TONES = { well: "good", changing: "info", trouble: "warning", stopped: "bad" };
const ROLES = ["master", "frontend", "backend", "witness"].map((one) => [one, capital(one)]);
const BACKUP_AGE_MAX_MS = 2 * DAY_MS;
const WEIGHT_MAX = 1000000;
const MIGRATIONS_SHOWN = 200;

const mailGroups = (status) => status.cluster_groups.filter(({ group }) => group > 0);

const replicasOn = (status, member) => mailGroups(status)
  .filter(({ replicas }) => replicas.some(({ node }) => node === member.node)).length;

// ---- health ----

function verdictCard({ state, verdict }) {
  const cut = verdict.lastIndexOf("; ");
  const headline = (cut < 0 ? verdict : verdict.slice(0, cut))
    .replace(/^trouble: /i, "").replace(/^NOT ALL IS SERVED/, "Not all is served");
  return h("section", { className: `card verdict ${TONES[state] ?? "warning"}` },
    h("h2", {}, headline.replace(/^[a-z]+ /, capital)),
    cut >= 0 && h("p", {}, prose(verdict.slice(cut + 2))));
}

function share(label, items, test, tone) {
  const passed = items.filter(test).length;
  return [label, `${passed} of ${items.length}`, passed < items.length && tone];
}

function tiles(status) {
  const age = serverNow() - status.last_backup_ms;
  const all = [
    share("Nodes up", status.members, (member) => member.reachable, "warning"),
    share("Mail groups up", mailGroups(status), (group) => group.leader, "bad"),
    ["Zones", new Set(status.members.map(({ zone }) => zone).filter(Boolean)).size || "None"],
    ["Last backup", status.last_backup_ms ? `${duration(age)} ago` : "Never",
     (status.offsite?.late || !(age < BACKUP_AGE_MAX_MS)) && "warning"],
  ];
  return h("dl", { className: "tiles" }, all.map(([label, value, tone]) =>
    h("div", { className: "card" }, h("dt", {}, label), h("dd", { className: tone || "" }, value))));
}

// Each is [problem, remedy].
function problemsOf(status) {
  const problems = status.troubles.map((one) => [`${one.name}: ${one.problem}`, one.remedy]);
  const lost = status.members.filter(({ reachable }) => !reachable).map(({ name }) => name);
  if (status.health.remedy)
    problems.unshift([lost.length > 0 ? `Unreachable: ${lost.join(", ")}` : "What to do",
      status.health.remedy]);
  if (status.members.length > 1)
    for (const what of status.health.no_spare)
      problems.push([`There is no spare ${what}`, "its node must not fail; add another one"]);
  for (const { zone, may_fail: mayFail, why } of status.health.zones)
    if (!mayFail) problems.push([`Zone ${zone || "(none)"} must not fail`, why]);
  if (!(serverNow() - status.last_backup_ms < BACKUP_AGE_MAX_MS))
    problems.push([
      status.last_backup_ms ? `The last backup is from ${time(status.last_backup_ms)}`
        : "There is no backup yet",
      "run `murderctl backup DIR` every day, on a node that has the backup's disk",
    ]);
  return problems;
}

function workOf(status) {
  const groupsByReason = new Map();
  for (const { why } of status.managers)
    groupsByReason.set(why, (groupsByReason.get(why) ?? 0) + 1);
  return [
    ...[...groupsByReason].map(([why, groups]) => (groups > 1 ? `${why} (${groups} groups)` : why)),
    ...status.user_moves.map((one) => `moving ${one.text}`),
    status.placement.text && `placement: ${status.placement.text}`,
  ].filter(Boolean);
}

const isDrained = (status, member) =>
  member.state === "draining" && replicasOn(status, member) === 0;

function stateOf(status, member) {
  const hasTrouble = status.troubles.some(({ node }) => node === member.node);
  const isCritical = status.troubles.some(({ node, severity }) =>
    node === member.node && severity === "critical");
  const word = isDrained(status, member) ? "Drained" : capital(member.state);
  return [
    !member.reachable && badge("Unreachable", "bad"),
    member.state !== "active" ? badge(word, "info")
      : member.reachable && badge("Active", "good"),
    hasTrouble && h("a", { href: "#/health" }, badge("Trouble", isCritical ? "bad" : "warning")),
  ];
}

const nodeColumns = (status) => [
  ["Node", (member) => twoLines(member.name, member.address)],
  ["State", (member) => stateOf(status, member)],
  ["Roles", (member) => member.roles.join(", ")],
  ["Zone", (member) => text(member.zone || "–")],
  ["Version", (member) => member.version, "tight"],
  ["Replicas", (member) => number(replicasOn(status, member)), "figure"],
];

function workCard(status) {
  const work = workOf(status);
  return work.length > 0 &&
    card("Under way", null, lines(work.map((words) => h("p", {}, prose(words)))));
}

const CHECK_TONES = { ok: "good", warning: "warning", critical: "bad" };

const checksCard = ({ checks = [] }) => checks.length > 0 && card("Checks", null, table([
  ["Node", (one) => text(one.name)],
  ["Check", (one) => text(one.check)],
  ["State", ({ state }) => badge(state === "ok" ? "OK" : capital(state), CHECK_TONES[state])],
  ["Result", (one) => text(one.text)],
], checks));

export async function health() {
  return [heading("Health"), await live(async () => {
    const status = await get("/status");
    const problems = problemsOf(status);
    return [
      verdictCard(status.health), tiles(status),
      problems.length > 0 && card("Needs attention", null, lines(problems.map(([what, remedy]) =>
        h("div", {}, text(what), hint(prose(remedy)))))),
      workCard(status),
      card("Nodes", h("a", { href: "#/nodes" }, "Manage"),
        table(nodeColumns(status), status.members)),
      checksCard(status),
    ];
  })];
}

// ---- nodes ----

const nodeFields = ({ roles, zone, weight }) => [
  checkboxes("roles", "Roles", ROLES, roles),
  field("zone", "Zone", { value: zone, about: "Nodes that can fail together, such as a rack." }),
  field("weight", "Weight", { type: "number", min: 0, max: WEIGHT_MAX, value: weight,
                              required: true,
                              about: "Its share of the mail, relative to the other nodes." }),
];

function nodeSettings(values, form) {
  const roles = checked(form, "roles");
  if (roles.length === 0) throw new Error("choose at least one role");
  return { roles, zone: values.zone.trim(), weight: Number(values.weight) };
}

function showJoinCommand(name, answer) {
  ask({ title: `Let ${name} join` },
    h("p", {}, "Install Murder on the new machine, start it, and run this there:"),
    copyable(`murderctl join ${answer.token}`),
    answer.name_taken && note("a member has this name already; remove that one first"),
    hint(`The command works once, until ${time(1000 * answer.expires)}. Keep it secret: ` +
      "a member can read all mail."));
}

function askJoinToken() {
  ask({ title: "Add a node", verb: "Show the join command",
        async work(values, form) {
          const body = { name: values.name.trim(), ...nodeSettings(values, form) };
          showJoinCommand(body.name, await api("POST", "/join-tokens", { body }));
        } },
    field("name", "Name", { required: true }),
    nodeFields({ roles: ["master", "frontend", "backend"], zone: "", weight: 1 }));
}

// A cluster that has formed itself needs no token.
async function askNewNode() {
  const { bootstrap_members: members } = await get("/status");
  if (!members) return askJoinToken();
  ask({ title: "Add a node", verb: "Use a join command instead", work: askJoinToken },
    h("p", {}, prose("give the new machine the secret file and the `bootstrap` section of " +
      "the other nodes, set its `cluster_address`, and start it. It joins by itself")),
    copyable(`bootstrap.members = [${members.map((one) => JSON.stringify(one)).join(", ")}];`),
    hint(prose("`bootstrap.name`, `bootstrap.roles` and `bootstrap.zone` are optional")),
    members.length === 1 &&
      note("first add the new nodes to this list on the listed node too, and restart it"));
}

// Only what was changed is sent, so another administrator's change stays.
async function askEditNode({ name }) {
  const member = (await get("/status")).members.find((one) => one.name === name);
  if (!member) throw new Error(`${name} is no longer a member`);
  ask({ title: `Edit ${member.name}`, verb: "Save",
        async work(values, form) {
          const changes = Object.entries(nodeSettings(values, form))
            .filter(([key, value]) => String(value) !== String(member[key]));
          if (changes.length > 0)
            await done(`saved ${member.name}`, await api("PATCH", path`/nodes/${member.name}`,
              { body: Object.fromEntries(changes) }));
        } },
    nodeFields(member), hint("A change of roles or zones can move mail between nodes. " +
      "Without the role frontend, the node leaves the load balancer."));
}

// Those of the other nodes that could take over the work of a role.
const othersWith = (status, member, role) => status.members.filter((one) =>
  one.node !== member.node && one.state === "active" && one.reachable && one.roles.includes(role));

function mailOfDrained(status, member) {
  const takers = othersWith(status, member, "backend");
  const has = ({ replicas }, { node }) => replicas.some((one) => one.node === node);
  const own = mailGroups(status).filter((group) => has(group, member));
  if (own.length === 0) return "It stores no mail, and gets none.";
  return own.some((group) => takers.some((one) => !has(group, one)))
    ? `Its mail moves to the other nodes: up to ${count(own.length, "replica")}. It keeps ` +
      "those that no other node can take."
    : `Its mail stays: no other node can take its ${count(own.length, "replica")}.`;
}

function askDrain(status, member) {
  ask({ title: `Drain ${member.name}?`, verb: "Drain", destroys: true,
        work: async () => done(`draining ${member.name}`,
          await api("POST", path`/nodes/${member.name}/drain`)) },
    h("p", {}, "It reports that it is not ready, so it leaves the load balancer. Clients that " +
      "are connected, or that use its own address, are still served."),
    member.roles.includes("frontend") && othersWith(status, member, "frontend").length === 0 &&
      note("no other frontend is active, so a load balancer may have no node left", "bad"),
    h("p", {}, mailOfDrained(status, member)),
    hint("You can undo this at any time."));
}

const nodeActions = (status) => (member) => [
  button("Edit", () => askEditNode(member), { about: member.name }),
  member.state === "active" &&
    button("Drain", () => askDrain(status, member), { about: member.name }),
  member.state === "draining" &&
    button("Undrain", async () => done(`${member.name} stores mail again`,
      await api("POST", path`/nodes/${member.name}/undrain`)), { about: member.name }),
];

function zonesCard({ members, health: { zones } }) {
  const nodesIn = (wanted) => members.filter(({ zone }) => zone === wanted)
    .map(({ name }) => name).join(", ");
  return zones.length > 0 && card("Zones", null, table([
    ["Zone", ({ zone }) => text(zone || "(none)")],
    ["Nodes", ({ zone }) => nodesIn(zone)],
    ["If it fails", (one) => (one.may_fail ? badge("Mail stays available", "good")
      : [badge("Must not fail", "warning"), h("small", {}, prose(one.why))])],
  ], zones));
}

// The request is answered when all has moved, and goes on without this page.
async function askRebalance() {
  const plan = await api("POST", "/rebalance", { query: { dry_run: true }, isSlow: true });
  const moves = [
    ...plan.items.map((one) => [one.name, `group ${one.from} to ${one.to}`, one.bytes]),
    ...(plan.replica_moves ?? []).map((one) =>
      [`Group ${one.group}`, `${one.from} to ${one.to}`, one.bytes]),
  ];
  if (moves.length === 0)
    return plan.shortfall ? notify(plan.shortfall, "warning")
      : notify("the mail is spread evenly; nothing needs to move");
  ask({ title: "Rebalance?", verb: "Rebalance",
        work() {
          notify("waiting for the rebalance; Nodes shows the moves that are under way", "info");
          api("POST", "/rebalance", { isSlow: true }).then(() => notify("the rebalance is complete"),
            (error) => error.status === 401 || notify(error.message, "bad"));
        } },
    shortfallNote(plan),
    h("p", {}, `This moves ${size(plan.bytes + (plan.replica_bytes ?? 0))} while users work.`),
    lines(moves.map(([name, way, bytes]) =>
      [text(name), h("span", { className: "hint" }, `${way}, ${size(bytes)}`)])),
    plan.truncated && hint("More users move than are listed."));
}

function placementCard({ placement }) {
  const [verb, route] = placement.paused ? ["Resume", "resume"] : ["Pause", "pause"];
  return card("Placement",
    [button(verb, async () => done(`placement is ${route}d`,
       await api("POST", `/placement/${route}`))),
     button("Rebalance", askRebalance)],
    hint(placement.automatic
      ? "Replicas are spread over the nodes automatically. A rebalance also moves users " +
        "between mail groups."
      : "Mail is spread anew over the nodes only by a rebalance."));
}

export async function nodes() {
  return [heading("Nodes", null, primary("Add node", askNewNode)), await live(async () => {
    const status = await get("/status");
    return [
      card(null, null,
        table([...nodeColumns(status), ["", nodeActions(status), "actions"]], status.members),
        status.members.filter((member) => isDrained(status, member)).map(({ name }) =>
          hint(prose(`to take ${name} out of the cluster, run \`murderctl leave\` there`)))),
      workCard(status), zonesCard(status), placementCard(status),
    ];
  })];
}

// ---- migration ----

// The users of a default backend have no accounts here, so their number is unknown.
const progress = ({ default: isDefault, migrated, users }) => (isDefault
  ? number(migrated) : usage(migrated, migrated + users, number, "good"));

const backendsCard = ({ items }) => card("Old servers", null, items.length === 0
  ? empty(["There are none. ", h("code", {}, "murderctl cutover"), " guides a move."])
  : table([
    ["Server", (one) => [text(one.name), one.default &&
      h("small", {}, "It also has every user who has no account here.")]],
    ["Users moved", progress],
    ["Users left", (one) => (one.default ? `At least ${number(one.users)}` : number(one.users)),
     "figure"],
  ], items));

const copiesCard = ({ items, truncated }) => card("Being copied", null,
  items.length === 0 ? empty("No migration is running.") : table([
    ["User or folder", (one) => text(one.name)],
    ["State", (one) => (one.state === "held" ? badge("Switching", "warning")
      : badge("Copying", "info"))],
    ["From", (one) => text(one.from)],
    ["By node", (one) => one.node],
  ], items),
  truncated && hint(`Only the first ${MIGRATIONS_SHOWN} are shown.`));

export async function migration() {
  return [
    heading("Migration", "Users who move in from other servers."),
    await live(async () => {
      const [backends, copies] = await Promise.all([
        get("/backends"), get("/migrations", { limit: MIGRATIONS_SHOWN })]);
      return [shortfallNote(backends), backendsCard(backends),
              shortfallNote(copies), copiesCard(copies)];
    }),
  ];
}
