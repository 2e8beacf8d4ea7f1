// The help desk: finding and removing mail, and bringing back what was deleted.

import { api, filled, get, path, session } from "./api.js";
import { serverNow } from "./server.js";
import { ask, askWithPreview, button, card, checkbox, danger, done, empty, evenInPart, field,
  filter, h, heading, hint, lines, link, list, note, notify, onSubmit, problem, row, shortfallNote,
  table, text, twoLines, views } from "./ui.js";
import { example, qualified } from "./users.js";
import { DAY_MS, count, duration, folderName, number, size, time } from "./words.js";

const MESSAGES_SHOWN = 200;
const MATCHES_SHOWN = 1000; // as many as can be left out
const NEWEST_FIRST = { sort: "deleted", reverse: true };
// The search is for a substring, and the sender chooses the text.
const WHOLE_ID = /^<[^<>]+@[^<>]+>$/;

const subjectOf = (message) => message.subject || "(no subject)";
const envelope = (message) => twoLines(subjectOf(message), message.from);

// ---- finding mail ----

const quoted = (value) => `"${value.trim().replace(/["\\]/g, "\\$&")}"`;

// The form's values as an IMAP search. SINCE would take the day in the server's
// time zone, so `query` has the age of the browser's midnight at each use.
function searchOf(values) {
  const given = [
    ["FROM", values.from, "sender"], ["SUBJECT", values.subject, "subject"],
    ["BODY", values.body, "text"], ["HEADER Message-ID", values.message_id, "Message-ID"],
  ].filter(([, value]) => value.trim());
  const keys = given.map(([key, value]) => `${key} ${quoted(value)}`);
  const since = values.since && Math.max(new Date(`${values.since}T00:00`), 1);
  const age = () => Math.ceil((serverNow() - since) / 1000);
  if (keys.length === 0 && !since) throw new Error("fill in at least one field besides the user");
  if (since && age() <= 0) throw new Error("that day has not begun");
  return {
    words: [...given.map(([, value, part]) => `with “${value.trim()}” in its ${part}`),
            since && `received since ${time(since)}`].filter(Boolean).join(" and "),
    query: () => [...keys, since && `YOUNGER ${age()}`].filter(Boolean).join(" "),
  };
}

const leftOut = (answer) => [
  shortfallNote(answer),
  lines((answer.failures ?? []).map((one) =>
    [text(folderName(one)), h("span", { className: "hint" }, one.error)])),
  answer.excluded > 0 && hint("The folders of administrators are not included."),
  answer.warning && note(answer.warning),
];

const withFirstFailure = (words, { failures: [first] = [] }) =>
  (first ? `${words}. ${folderName(first)}: ${first.error}` : words);

async function askUndo(pull, refresh) {
  const route = path`/pulls/${pull}/undo`;
  await askWithPreview({
    title: "Undo this removal?", verb: "Bring back", method: "POST", route, isSlow: true,
    takesPart: true,
    after: (answer) =>
      done(withFirstFailure(`restored ${count(answer.count, "message")}`, answer), answer, refresh),
    remarks: hint("The users can then read this mail again."),
  });
}

async function expunge(route, body, refresh) {
  const answer = await evenInPart(api("POST", route, { body, isSlow: true }));
  await done(withFirstFailure(`removed ${count(answer.count, "message")}`, answer), answer, refresh,
    answer.pull && button("Undo", () =>
      askUndo(answer.pull, location.hash.startsWith("#/find") ? refresh : views.reload)));
}

// What arrives while the question is open is left alone.
async function askExpunge(search, found, refresh) {
  const route = `${search.route}/expunge`;
  const except = search.kept.size > 0 ? [...search.kept] : undefined;
  const preview = await api("POST", route,
    { query: { dry_run: true }, body: { query: search.query(), except }, isSlow: true });
  const messages = count(preview.count, "message");
  ask({ title: `Remove ${messages}?`, verb: `Remove ${messages}`, destroys: true,
        work: () => expunge(route,
          { query: search.query(), except, confirmed_ms: preview.time_ms }, refresh) },
    h("p", {}, "This removes all mail ", text(search.words),
      `, from ${count(preview.folders, "folder")}`,
      except && `, except the ${count(except.length, "message")} that you have left out`, "."),
    found.truncated && note("this includes matches that the list does not show"),
    lines(preview.items.map((one) =>
      [text(folderName(one)), h("span", { className: "hint" }, count(one.messages, "message"))])),
    preview.truncated && hint(`And ${number(preview.folders - preview.items.length)} more.`),
    leftOut(preview),
    preview.kept_ms > 0
      ? hint(`The mail is kept for ${duration(preview.kept_ms)}. Until then, you can undo this ` +
        "under Deleted mail.")
      : note("this cannot be undone", "bad"));
}

// `search.kept` has the keys of the matches that are to stay.
function choiceOf(search, message) {
  const box = h("input", { type: "checkbox", checked: !search.kept.has(message.key),
                           ariaLabel: `Remove from ${folderName(message)}: ${subjectOf(message)}` });
  box.addEventListener("change", () => search.kept[box.checked ? "delete" : "add"](message.key));
  return h("label", { className: "choice" }, box);
}

function foundCard(search, found, refresh, findCopies) {
  const total = count(found.items.length, "message");
  return card(found.truncated ? `The first ${total}` : total,
    found.items.length > 0 && danger(search.user ? "Remove these" : "Remove from all mailboxes",
      () => askExpunge(search, found, refresh)),
    leftOut(found),
    found.items.length === 0 ? !found.shortfall && empty("No message matches.") : table([
      ["Message", envelope],
      ["Remove", (one) => choiceOf(search, one)],
      ["Where", (one) => (one.user
        ? [link("users", one.user), h("small", {}, text(one.title),
            one.held && " · deleted, on hold")]
        : text(one.title))],
      ["Received", (one) => time(one.received_ms), "tight"],
      ["Read", (one) => (one.flags.includes("\\Seen") ? "Yes" : "No")],
      ["Size", (one) => size(one.bytes), "figure"],
      ["", (one) => WHOLE_ID.test(one.message_id) &&
        button("All copies", () => findCopies(one.message_id), { about: subjectOf(one) }), "actions"],
    ], found.items),
    hint(`As of ${time(Date.now())}`));
}

export function findMail(user) {
  const results = h("div", { ariaLive: "polite" });
  const form = h("form", { method: "post", className: "card" },
    h("div", { className: "fields" },
      field("from", "Sender"), field("subject", "Subject"), field("body", "Text"),
      field("message_id", "Message-ID"), field("since", "Received since", { type: "date" }),
      field("user", "User", { value: user, placeholder: "all users" })),
    h("p", { role: "alert" }),
    row(h("button", { className: "primary" }, "Search")));

  function findCopies(id) {
    for (const input of form.querySelectorAll("input")) input.value = "";
    form.elements.message_id.value = id;
    form.requestSubmit();
  }

  async function show(search) {
    results.replaceChildren();
    const found = await get(search.route, { query: search.query(), limit: MATCHES_SHOWN }, true);
    const refresh = () => show(search).catch((error) => results.replaceChildren(problem(error)));
    results.replaceChildren(foundCard(search, found, refresh, findCopies));
  }

  onSubmit(form, (values) => {
    const owner = values.user.trim() && qualified(values.user);
    results.replaceChildren();
    return show({ ...searchOf(values), user: owner, kept: new Set(),
                  route: owner ? path`/users/${owner}/messages` : "/messages" });
  });
  return [
    heading("Find mail", "All fields must match. Searches are logged, and mark nothing as read."),
    form, results,
  ];
}

// ---- deleted messages ----

const HELP_DESK = { admin: "on this page", api: "with an API token", unix: "in a shell" };

function deleterOf(message) {
  const { cause, deleted_via: via, deleted_by: name, deleted_from: ip } = message;
  if (cause === "expiry") return "A rule of expiry";
  if (HELP_DESK[via])
    return twoLines((via !== "unix" && name) || "An administrator", HELP_DESK[via]);
  if (!via) return { admin: "An administrator", client: "A mail program" }[cause] ?? "Not recorded";
  return twoLines(name ?? "An account of another domain", [
    via.toUpperCase(), ip && `from ${ip}`, message.deleted_actor && `by ${message.deleted_actor}`,
  ].filter(Boolean).join(" "));
}

async function deletedMessages(user) {
  const route = path`/users/${user}/deleted-messages`;
  const period = filter("period", "Period", [["", "All that is kept"],
    [DAY_MS / 24, "The last hour"], [DAY_MS, "The last day"], [3 * DAY_MS, "The last 3 days"]]);
  const choice = period.firstChild;
  const since = () => (choice.value ? serverNow() - choice.value : 0);
  const restored = (answer) =>
    done(`restored ${count(answer.count, "message")}`, answer, element.load);

  async function restoreOne({ folder, id }) {
    await restored(await api("POST", `${route}/restore`, { body: { folder, ids: String(id) } }));
    if (document.activeElement === document.body) element.querySelector("button").focus();
  }

  // What an administrator has removed may be dangerous, so it returns only singly.
  function restoreAll() {
    const { items, truncated, search, since_ms } = element.shown();
    const others = items.filter(({ cause }) => cause !== "client").length;
    if (items.length === 0) throw new Error("no message is shown");
    return askWithPreview({
      title: "Restore the messages that mail programs have deleted?", verb: "Restore",
      method: "POST", route: `${route}/restore`, after: restored, isSlow: true,
      body: filled({ search, since_ms, until_ms: items[0].expunged_ms, cause: "client" }),
      remarks: [
        truncated && note(`this includes older ${search ? "matches" : "messages"} of this ` +
          "period, which are not shown"),
        others > 0 && hint(`This leaves out ${count(others, "message")} of the list that an ` +
          "administrator or a rule of expiry has removed."),
      ],
    });
  }

  const element = await list({
    title: "Messages", buttons: button("Restore all", restoreAll), route,
    search: "Search subjects or senders", none: "No deleted messages are kept.", isSlow: true,
    filters: [period], query: () => ({ since_ms: since(), limit: MESSAGES_SHOWN }),
    remarks: (page) => page.warning && note(page.warning, "info"),
    columns: [
      ["Message", envelope],
      ["Folder", (one) => text(one.title)],
      ["Deleted", (one) => time(one.expunged_ms), "tight"],
      ["By", deleterOf],
      ["", (one) => button("Restore", () => restoreOne(one), { about: subjectOf(one) }),
       "actions"],
    ],
  });
  return element;
}

const pulls = () => list({
  title: "Removed by administrators", route: "/pulls", isSlow: true,
  none: "No mail that an administrator has removed is kept.",
  query: () => ({ limit: MESSAGES_SHOWN }),
  columns: [
    ["For example", envelope],
    ["Removed", (one) => time(one.expunged_ms), "tight"],
    ["By", deleterOf],
    ["Messages", (one) => number(one.messages), "figure"],
    ["Folders", (one) => number(one.folders), "figure"],
    ["", (one) => button("Undo", () => askUndo(one.pull), { about: subjectOf(one) }), "actions"],
  ],
});

// ---- deleted folders and removed users ----

const returned = ({ user_added: user, account }) => (!user ? "the folder is back"
  : `the user ${user} is back, ${account?.password ? "with the old" : "without a"} password` +
    (account?.dormant ? ", and is dormant" : "") +
    (account?.administrator ? ", and is an administrator again" : ""));

async function undelete(route, body) {
  const answer = await evenInPart(
    api("POST", `${route}/restore`, { body: filled(body), isSlow: true }));
  const more = [answer.shortfall, answer.warning, ...(answer.not_restored ?? [])].filter(Boolean);
  notify([returned(answer), ...more].join("; "),
    more.length > 0 || answer.user_added ? "warning" : "good");
  await views.reload();
}

// Only the route of the owner takes a new name.
function askRestoreFolder(folder) {
  const route = folder.user ? path`/users/${folder.user}/deleted-folders` : "/deleted-folders";
  ask({ title: `Restore ${folderName(folder)}?`, verb: "Restore",
        work: ({ to, subfolders }) =>
          undelete(route, { id: folder.id, to: to?.trim(), subfolders: subfolders && true }) },
    folder.user && field("to", "New name", { about: "Needed only if the old name is in use." }),
    checkbox("subfolders", "Also its deleted subfolders, even those deleted earlier", true),
    hint(folder.user ? "The folders are subscribed for their owner."
      : "Users who have unsubscribed from it need to subscribe again. You can do that for them " +
        "under Users, in Shared folders."));
}

function askRestoreUser({ id, user }) {
  ask({ title: `Restore ${user}?`, verb: "Restore",
        work: ({ credentials }) =>
          undelete("/deleted-folders", { id, with_credentials: credentials && true }) },
    h("p", {}, "This brings back the account with its folders. It cannot log in until you wake " +
      "it and set a password."),
    session.cluster &&
      checkbox("credentials", "Instead, bring back its login and administrator rights", false));
}

const DELETION_COLUMNS = [
  ["Deleted", (one) => time(one.deleted_ms), "tight"],
  ["Kept until", (one) => (one.on_hold ? "The end of the hold" : time(one.expires_ms)), "tight"],
];

const deletedFolders = (user) => list({
  title: "Folders", route: user ? path`/users/${user}/deleted-folders` : "/deleted-folders",
  search: "Search folders", none: "No deleted folders are kept.", isSlow: true,
  query: () => (user ? {} : { present_users: true }),
  order: NEWEST_FIRST, sorts: { Deleted: "deleted" },
  columns: [
    ["Folder", (one) => twoLines(one.title, !user && one.user)], ...DELETION_COLUMNS,
    ["By", deleterOf],
    ["Messages", (one) => (one.messages === undefined ? "Unknown" : number(one.messages)),
     "figure"],
    ["", (one) => button("Restore", () => askRestoreFolder(one),
      { about: user ? one.title : folderName(one) }), "actions"],
  ],
});

const removedUsers = () => list({
  title: "Removed users", route: "/removed-users", search: "Search addresses",
  none: "No removed users are kept.", isSlow: true,
  order: NEWEST_FIRST, sorts: { Deleted: "deleted" },
  columns: [
    ["User", (one) => twoLines(one.user,
      one.name_taken && "Another user has this name now. Rename that user first.")],
    ...DELETION_COLUMNS,
    ["", (one) => !one.name_taken &&
      button("Restore", () => askRestoreUser(one), { about: one.user }), "actions"],
  ],
});

export async function deletedMail(user) {
  const form = h("form", { method: "post", className: "card" },
    h("div", { className: "inline" },
      field("user", "User", { value: user, required: true, placeholder: example("jane") }),
      h("button", { className: "primary" }, "Show")),
    h("p", { role: "alert" }));
  onSubmit(form, async (values) => {
    const { name } = await get(path`/users/${qualified(values.user)}`).catch((error) => {
      if (error.status === 404 && !user) error.message += "; removed users are listed below";
      throw error;
    });
    if (name === user) await views.reload();
    else location.hash = path`/deleted/${name}`;
  });
  const lists = user ? [deletedMessages(user), deletedFolders(user)]
    : [pulls(), removedUsers(), deletedFolders()].map((one) =>
      one.catch((error) => card(null, null, note(error.message))));
  return [
    heading("Deleted mail", "See who has deleted it, and bring it back."),
    form, ...await Promise.all(lists),
  ];
}
