// What happened: the history of all nodes, and a live trace of one user.

import { api, filled, get, path, session } from "./api.js";
import { button, card, empty, field, h, heading, hint, note, onSubmit, problem, row, select,
  shortfallNote, table, text } from "./ui.js";
import { qualified } from "./users.js";
import { capital, count, number, sharedName, sharedTitle, time } from "./words.js";

const EVENTS_SHOWN = 200;
const TRACE_LINES_KEPT = 2000;
const TRACE_POLL_MS = 500;

const KINDS = [
  ["", "Everything"],
  ["delivery,duplicate,delivery_unknown,sieve,sieve_error,forward,forward_queued," +
    "forward_failed,imip_not_applied,policy", "Incoming mail"],
  ["outgoing,submission,sending_limit", "Outgoing mail"],
  ["expunge,move,mailbox_delete,mailbox_rename,acl", "Deletions, moves and shares"],
  ["login,login_failed,two_factor", "Logins"],
  ["refused", "Refusals"],
  ["admin,user_add,user_rename,user_remove,account,password_change,migrated", "Administration"],
];

// ---- an event as a sentence ----

const words = (name) => name.replace(/[._-]/g, " ");
const of = (owner) => (owner ? ` of ${owner}` : "");
const sender = (one) => one.sender || "an empty sender";
const rule = (one) => (one.script ? ` by line ${one.line} of the filter “${one.script}”` : "");
const messages = (one) => `${count(Number(one.count), "message")} (UID ${one.uids})`;

// Without an owner it is shared.
function folder(owner, name) {
  if (name === undefined) return "a folder outside your domain";
  if (owner) return `“${name}” of ${owner}`;
  const [, domain] = (session.cluster && name.match(/^(.*)!/)) || [];
  return `the shared folder “${sharedTitle(name)}”${domain ? ` of ${domain}` : ""}`;
}

const destination = ({ user, recipient, mailbox }) => (!user && mailbox?.includes("!")
  ? folder(null, mailbox) : `“${mailbox}”${user === recipient ? "" : of(user)}`);

// "admin:jane", "api:token", "unix:0" or a job.
function actor({ user, by, caller }) {
  const [kind, name] = caller?.split(/:(.*)/) ?? [];
  if (by) return user ? `${by}, logged in for ${user},` : by;
  if (kind === "unix") return "An administrator at the server";
  if (kind === "api") return `The token “${name}”`;
  return name ?? (kind && "The server") ?? user ?? "An administrator or an outside user";
}

const SIEVE_ACTIONS = { discard: "discarded", reject: "rejected", redirect: "forwarded",
                        vacation: "answered", notify: "reported" };

const REASONS = {
  credentials: "wrong name or password",
  disabled: "the account is locked or disabled, or may not log in this way",
  api_token: "the token is missing or wrong",
  api_login: "the login has ended",
  api_denied: "it needs more rights",
};

const reason = (one) => REASONS[one.reason] ?? one.reason ?? one.status;

const userChanges = (one) => [
  one.disable && "disabled", one.enable && "enabled", one.wake && "woken",
  one.login && `logins ${one.login === "no" ? "off" : "on"}`,
  one.send_limit && `sending limit ${one.send_limit}`, one.quota && "quota",
  one.protocols && "protocols",
].filter(Boolean).join(", ");

// What a command does to `it`. Listing deleted mail and restoring it are one command.
const ACTIONS = {
  "user.add": (it) => `Add the user ${it}`,
  "user.remove": (it) => `Remove the user ${it}`,
  "user.erase": () => "Erase a user",
  "user.rename": (it, one) => `Rename ${it} to ${one.to ?? "another name"}`,
  "user.passwd": (it) => `Set the password of ${it}`,
  "user.set": (it, one) => `Change ${it}${userChanges(one) && ` (${userChanges(one)})`}`,
  "user.lock": (it) => `Lock ${it}`,
  "user.unlock": (it) => `Unlock ${it}`,
  "user.hold": (it, one) => (one.end ? `End the hold on ${it}` : `Put ${it} on hold`),
  "send-as.add": (it, one) => `Let ${one.users ?? "others"} send as ${it}`,
  "send-as.remove": (it, one) => `Stop ${one.users ?? "others"} from sending as ${it}`,
  "session.kick": (it) => `Disconnect ${it}`,
  "session.trace": (it) => `Trace ${it}`,
  "alias.add": (it) => `Add to the alias ${it}`,
  "alias.set": (it) => `Change who may send to ${it}`,
  "alias.remove": (it) => `Remove the alias ${it}, or members of it`,
  "acl-group.add": (it) => `Add to the group ${it}`,
  "acl-group.remove": (it) => `Remove the group ${it}, or members of it`,
  "domain.rename": (it, one) => `Rename the domain ${it} to ${one.to ?? "another name"}`,
  "mailbox.acl": (it) => `Change who may use ${it}`,
  "mailbox.subscribe": (it) => `Subscribe users to ${it}`,
  "mailbox.undelete": () => "Restore a folder or a removed user",
  "log.search": (it) => `Search the history${of(it)}`,
  "queue.show": () => "Read the subjects of unsent mail",
  "message.search": (it) => `Search the mail${of(it)}`,
  "message.expunge": (it) => `Remove mail${of(it)}`,
  "message.unexpunge": (it, one) =>
    `${one.list || one.pulls ? "List" : one.purge ? "Destroy" : "Restore"} deleted mail${of(it)}`,
};

const OUTCOMES = { ok: "", failed: " It was done only in part." };

function administration(one) {
  const { user, name = one.mailbox, command, result, caller } = one;
  const object = user ?? (/!|^user\./.test(name)
    ? folder(null, name.replace(/(^|!)user\./, "$1")).replace("shared ", "") : name);
  const action = ACTIONS[command]?.(object ?? "", one).trim() ??
    `${capital(words(command))}${object ? `, ${object}` : ""}`;
  const outcome = one.outcome === "unknown" ? "" : OUTCOMES[result] ?? " It failed.";
  return `${caller ? actor({ caller }) : "An administrator"}: ${action}` +
    `${one.dry ? ", only as a preview" : ""}.${outcome}`;
}

const SENTENCES = {
  delivery: (one) => `Mail from ${sender(one)} to ${one.recipient} was put into ` +
    `${destination(one)} (UID ${one.uid})${rule(one)}.`,
  duplicate: (one) => `Mail from ${sender(one)} to ${one.recipient} came again, and was not ` +
    "stored twice.",
  sieve: (one) => `Mail from ${sender(one)} to ${one.recipient} was ${one.skipped ? "not " : ""}` +
    `${SIEVE_ACTIONS[one.action] ?? one.action}${one.to ? ` (to ${one.to})` : ""}${rule(one)}` +
    `${one.skipped ? `: ${one.skipped}` : ""}.`,
  sieve_error: (one) => `Line ${one.line} of the filter “${one.script}” failed for ` +
    `${one.recipient}: ${one.reason}.`,
  forward: (one) => `Mail from ${sender(one)} to ${one.recipient} went on to the old server.`,
  forward_queued: (one) => `Mail to ${one.recipient} was queued for ${one.to}.`,
  outgoing: (one) => `Mail of ${one.user} to ${one.to}: ${one.result}, ${one.reason}.`,
  submission: (one) => `${actor(one)} sent mail to ${count(Number(one.recipients), "recipient")}.`,
  sending_limit: (one) => `${one.user} reached the limit of ${one.limit} recipients an hour.`,
  policy: (one) => `Mail ${one.sender ? `from ${one.sender} ` : ""}${one.to ? `to ${one.to} ` : ""}` +
    `was ${one.result}: ${one.reason}.`,
  expunge: (one) => `${actor(one)} deleted ${messages(one)} in ${folder(one.owner, one.mailbox)}.`,
  move: (one) => `${actor(one)} moved ${messages(one)} from ${folder(one.owner, one.mailbox)} ` +
    `to ${folder(one.to_owner, one.to)}${one.to_uid ? ` (from UID ${one.to_uid} on)` : ""}.`,
  mailbox_delete: (one) => `${actor(one)} deleted ${folder(one.owner, one.mailbox)}.`,
  mailbox_rename: (one) => `${actor(one)} renamed ${folder(one.owner, one.mailbox)} to ` +
    `${folder(one.to_owner, one.to)}.`,
  acl: (one) => `${actor(one)} changed who may use ${folder(one.owner, one.mailbox)}` +
    `${one.identifier ? `: ${one.identifier}` : ""}.`,
  login: (one) => `${actor(one)} logged in${one.client ? ` with ${one.client}` : ""}.`,
  login_failed: (one) => `A login of ${one.user} failed: ${words(reason(one))}.`,
  refused: (one) => `${(one.proto !== "api" && !one.malformed && one.command) || "A request"} of ` +
    `${one.user ?? one.sender ?? "a client"}` +
    `${one.object ?? one.recipient ? ` for ${one.object ?? one.recipient}` : ""} was refused: ` +
    `${reason(one)}.`,
  admin: administration,
  history_gap: () => "Some events up to this time are missing.",
};

function describe({ event, fields }) {
  const details = ["user", "recipient", "to", "change", "action", "result", "reason"]
    .map((key) => fields[key]).filter(Boolean);
  return SENTENCES[event]?.(fields) ??
    `${words(event).replace(/^./, (first) => first.toUpperCase())}: ${details.join(", ")}.`;
}

const remarks = ({ fields }) => [
  fields.message_id, fields.more && "More such events in this hour are not kept.",
  fields.outcome === "unknown" && "It may not have taken effect.",
].filter(Boolean).map((one) => h("small", {}, text(one)));

const ORIGINS = { admin: "Shell", api: "Page or API", lmtp: "Mail server",
                  policy: "Mail server", dav: "Calendars or account page", sieve: "Filter editor" };

const origin = ({ fields: { proto, ip } }) =>
  [ORIGINS[proto] ?? proto?.toUpperCase(), ip !== "unix" && ip].filter(Boolean).join(" from ");

// ---- the history ----

const eventsCard = (found) => card(count(found.items.length, "event"), null,
  shortfallNote(found), found.warning && note("failed logins of unknown names are not kept by name"),
  found.items.length === 0 ? !found.shortfall && empty("Nothing matches.") : table([
    ["What happened", (one) => [text(describe(one)), remarks(one)]],
    ["When", (one) => time(one.time_ms), "tight"],
    ["Where", (one) => [origin(one), one.node && h("small", {}, one.node)]],
  ], found.items),
  found.truncated && note(`only the newest ${number(EVENTS_SHOWN)} are shown; narrow the search`),
  found.since_ms > 0 && hint(`The history reaches back to ${time(found.since_ms)}.`));

function folderOf({ folder: own, shared }) {
  if (!shared.trim()) return own.trim();
  if (own.trim()) throw new Error("fill in only one of the two folders");
  const [, title, domain] = shared.trim().match(/^(.*?)(?:@([^@/]+))?$/);
  return sharedName(title, domain ?? session.domain);
}

// Each search is itself recorded, so there is none before the user asks.
export function historyView(user) {
  const results = h("div", { ariaLive: "polite" });
  const form = h("form", { method: "post", className: "card" },
    h("div", { className: "fields" },
      field("user", "User", { value: user, placeholder: "all users" }),
      field("address", "Sender or recipient"), field("message_id", "Message-ID"),
      select("event", "Kind", KINDS, ""), field("folder", "Folder", { placeholder: "INBOX" }),
      field("shared", "Or a shared folder",
        { placeholder: session.cluster ? "news/2027@example.org" : "news/2027" }),
      field("uid", "UID in that folder", { type: "number", min: 1, max: 2 ** 32 - 1 }),
      field("since", "From", { type: "date" }), field("until", "To", { type: "date" })),
    h("p", { role: "alert" }),
    row(h("button", { className: "primary" }, "Search")));
  onSubmit(form, async (values) => {
    const name = values.user.trim();
    results.replaceChildren();
    results.replaceChildren(eventsCard(await get(
      name ? path`/users/${qualified(name)}/log` : "/log", filled({
        address: values.address.trim(), message_id: values.message_id.trim(),
        folder: folderOf(values), uid: values.uid, event: values.event, limit: EVENTS_SHOWN,
        since_ms: values.since && Math.max(new Date(`${values.since}T00:00`), 1),
        until_ms: values.until && Math.max(new Date(`${values.until}T23:59:59.999`), 1),
      }), true)));
  });
  return [
    heading("History", "Deliveries, logins, deletions and changes, the newest first." +
      (session.cluster ? "" : " Administrators' own accounts are left out.")),
    form, results,
  ];
}

// ---- a trace ----

function traceLine({ time_ms, event, fields }) {
  const others = Object.entries(fields)
    .filter(([key]) => !["conn", "proto", "port", "user"].includes(key))
    .map(([key, value]) => `${key}=${value}`);
  const what = { command: `C: ${fields.text}`, reply: `S: ${fields.text}` }[event] ??
    [words(event), ...others].join(" ");
  return h("div", {}, text([new Date(time_ms).toLocaleTimeString(), fields.conn, fields.proto, what]
    .filter(Boolean).join(" ")));
}

// The server ends a trace that is no longer read.
async function follow(user, started, results) {
  const output = h("pre", { tabIndex: 0, ariaLabel: "The trace" });
  const state = hint(`Watching until ${time(started.until_ms)}.`);
  const losses = h("div", { role: "status" });
  let isStopped = false;
  let cursor = "";
  const stop = button("Stop", () => { isStopped = true; });
  results.replaceChildren(card(user, stop, state, losses, output));
  try {
    while (!isStopped && output.isConnected) {
      const read = await get(path`/users/${user}/traces/${started.id}`, { cursor });
      output.append(...read.lines.map(traceLine));
      while (output.childElementCount > TRACE_LINES_KEPT) output.firstChild.remove();
      if (read.shortfall) losses.replaceChildren(shortfallNote(read));
      cursor = read.cursor;
      isStopped ||= read.ended;
      await new Promise((resolve) => { setTimeout(resolve, TRACE_POLL_MS); });
    }
  } catch (error) {
    losses.replaceChildren(problem(error));
  }
  state.textContent = "The trace has ended.";
  stop.remove();
}

export function traceView(user) {
  const results = h("div", {});
  const form = h("form", { method: "post", className: "card" },
    h("div", { className: "fields" },
      field("user", "User", { value: user, required: true }),
      select("duration", "For", [["2m", "2 minutes"], ["10m", "10 minutes"], ["1h", "1 hour"]],
        "10m")),
    h("p", { role: "alert" }),
    row(h("button", { className: "primary" }, "Start")));
  onSubmit(form, async ({ user: typed, duration }) => {
    const name = qualified(typed.trim());
    follow(name, await api("POST", path`/users/${name}/traces`, { body: { duration } }), results);
  });
  return [
    heading("Trace", "What a user's devices ask, and what the server replies. Passwords and the " +
      "text of mail are left out. Each trace is recorded."),
    form, results,
  ];
}
