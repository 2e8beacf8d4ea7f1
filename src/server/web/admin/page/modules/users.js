// Users, their quotas and their sessions.

import { api, filled, get, path, session } from "./api.js";
import { askErase, ERASED, erasures, showErasures } from "./erasures.js";
import { lockButton, sendingFacts } from "./lock.js";
import { twoFactorFact } from "./own_login.js";
import { userQueue } from "./queue.js";
import { ask, askWithPreview, badge, button, card, checkbox, checkboxes, checked, confirmDomain,
  danger, done, empty, evenInPart, facts, field, filter, h, heading, hint, lines, link, list, note,
  primary, select, text, usage } from "./ui.js";
import { DAY_MS, count, duration, number, parseLimit, size, time } from "./words.js";

const MIB = 1024 ** 2;
const GIB = 1024 ** 3;

const PROTOCOLS = [
  ["imap", "IMAP and JMAP"], ["pop3", "POP3"], ["smtp", "Sending mail"],
  ["sieve", "Filters"], ["dav", "Calendars, contacts"], ["account", "Web pages"],
];

const STATES = [
  ["active", "Active"],
  ["no_login", "Gets mail, but cannot log in"],
  ["disabled", "Disabled: no logins, and mail bounces"],
];

const stateOf = (user) =>
  !user.enabled ? "disabled" : user.no_login ? "no_login" : "active";

const badges = (user) => [
  user.locked && badge("Locked", "bad"),
  user.dormant && badge("Dormant", "warning"),
  { active: !user.dormant && !user.locked && badge("Active", "good"),
    no_login: badge("No login", "warning"), disabled: badge("Disabled", "bad") }[stateOf(user)],
  user.on_hold && badge("On hold", "warning"),
  user.admin && badge("Administrator", "info"),
  user.proxy && badge("Proxy", "info"),
  user.backend && badge(`On ${user.backend}`),
];

const lastLogin = (user) => (user.last_login ? time(1000 * user.last_login) : "Never");

const goTo = (hash) => () => { location.hash = hash; };

// A domain's administrator may leave out the domain.
export const qualified = (typed) => {
  const name = typed.trim();
  return session.domain && !name.includes("@") ? `${name}@${session.domain}` : name;
};

export const example = (local) => `${local}@${session.domain ?? "example.org"}`;

// `send` gives a user a name. If an alias has it, or its domain is new, this asks first.
async function claimName(name, send) {
  if (!await confirmDomain(name)) return false;
  try {
    await send({ hide_alias: false });
  } catch (error) {
    if (!session.cluster || error.status !== 409 || !error.message.includes('" is an alias,'))
      throw error;
    ask({ title: `Hide the alias ${name}?`, verb: "Hide the alias", destroys: true,
          work: () => send({ hide_alias: true }) },
      h("p", {}, "An alias has this name. Its mail would go only to this user, and no longer " +
        "to its members."));
  }
}

// For a change that ends the logins of `name` here. Only the own account has one.
async function lockOutNote(name) {
  if (name !== session.user) return null;
  const { only_administrator: isAlone } = await get("/login", { check_others: true });
  return note("this is your own account, and you can no longer log in here. " + (isAlone
    ? "No other administrator of the cluster can log in, so only `murderctl` on a node " +
      "can let you back in"
    : "Another administrator would have to let you back in"), "bad");
}

// ---- quotas ----

const limitText = (limit, format) => (limit === null ? "none" : format(limit));

// `now` has the present limits. Only users can go back to the default.
export function askQuota(title, route, now, hasDefault) {
  const words = hasDefault ? "“none” or “default”" : "or “none”";
  const allowed = hasDefault ? undefined : ["none"];
  ask({ title, verb: "Save",
        async work(values) {
          const body = filled({ limit_bytes: parseLimit(values.bytes, true, allowed),
                                limit_messages: parseLimit(values.messages, false, allowed) });
          if (Object.keys(body).length > 0)
            await done("the quota is set", await api("PATCH", route, { body }));
        } },
    field("bytes", "Storage", { placeholder: limitText(now.limit_bytes, size),
                                about: `Such as 5 GB, ${words}.` }),
    field("messages", "Messages", { placeholder: limitText(now.limit_messages, number),
                                    about: `A number, ${words}.` }),
    hint("An empty field stays as it is. A lower quota deletes no mail."));
}

const askUserQuota = (user) =>
  askQuota(`Quota of ${user.name}`, path`/users/${user.name}`, user, true);

export async function quotas() {
  const over = filter("over", "Usage",
    [["", "All users"], ["90", "90% full or more"], ["full", "Full or almost"]]);
  const standard = session.cluster && await get("/quotas/default");
  return [
    heading("Quotas",
      standard && (standard.limit_bytes === null ? "By default, storage has no limit."
        : `By default, a user may store ${size(standard.limit_bytes)}.`),
      standard && button("Change the default", () =>
        askQuota("Default quota", "/quotas/default", standard))),
    await list({
      route: "/quotas", search: "Search users", none: "There are no such users.",
      filters: [over], isSlow: true,
      query: () => (over.firstChild.value === "full"
        ? { full: true } : { over: over.firstChild.value }),
      sorts: { User: "name", Storage: "size", Messages: "messages" },
      columns: [
        ["User", (user) => [link("users", user.name),
                            user.full === "domain" && [" ", badge("Domain is full", "bad")]]],
        ["Storage", (user) => usage(user.bytes, user.limit_bytes)],
        ["Messages", (user) => usage(user.messages, user.limit_messages, number)],
        ["", (user) => button("Set quota", () => askUserQuota(user), { about: user.name }),
         "actions"],
      ],
    }),
  ];
}

// ---- sessions ----

function askDisconnect(name) {
  ask({ title: `Disconnect ${name}?`, verb: "Disconnect", destroys: true,
        async work() {
          const answer = await api("POST", path`/users/${name}/kick`);
          await done(`closed ${count(answer.count, "connection")}`, answer);
        } },
    h("p", {}, "This closes all of the user's connections. Mail programs connect " +
      "again unless you also change the password or disable the account."));
}

const SESSION_COLUMNS = [
  ["Protocol", (one) => [one.protocol.toUpperCase(), " ", !one.tls && badge("No TLS", "warning")]],
  ["Program", (one) => one.client && text(one.client)],
  ["From", (one) => [one.ip, one.by && h("small", {}, "by ", text(one.by))]],
  ["Open for", (one) => duration(1000 * one.seconds), "tight"],
];

export async function sessions() {
  return [
    heading("Sessions", "The connections that are logged in, on all nodes."),
    await list({
      route: "/sessions", search: "Search users, addresses or programs",
      sorts: { "User": "user", "Protocol": "protocol", "Program": "client", "Open for": "age" },
      none: "No user is connected.",
      columns: [
        ["User", (one) => link("users", one.user)], ...SESSION_COLUMNS,
        ...(session.cluster ? [["Node", (one) => one.node]] : []),
        ["", (one) => danger("Disconnect", () => askDisconnect(one.user), one.user), "actions"],
      ],
    }),
  ];
}

// ---- one user ----

const passwordField = () => field("password", "Password",
  { type: "password", autocomplete: "new-password", required: true });

function askPassword({ name }) {
  ask({ title: `New password for ${name}`, verb: "Set password",
        work: async ({ password, revoke }) => done(
          `the password is set${revoke ? ", and all application passwords are revoked" : ""}`,
          await api("PUT", path`/users/${name}/password`,
            { body: { password, revoke_app_passwords: Boolean(revoke) } })) },
    passwordField(),
    checkbox("revoke", "Also revoke all application passwords", false),
    hint("Revoke them if someone else may have known the old password. Otherwise they stay " +
      "valid, unless the user is from an account source: this password replaces that, and " +
      "suspends them. The user's connections are closed."));
}

// Only what was changed is sent, so another administrator's change stays.
function changes(user, values, protocols) {
  const body = {};
  if (values.full_name !== (user.full_name ?? "")) body.full_name = values.full_name;
  if (String(protocols.toSorted()) !== String(user.protocols.toSorted()))
    body.protocols = protocols.length ? protocols : ["none"];
  if (values.state !== stateOf(user)) body.enabled = values.state !== "disabled";
  if (body.enabled) body.login = values.state === "active";
  return body;
}

function askEdit(user) {
  ask({ title: `Edit ${user.name}`, verb: "Save",
        async work(values, form) {
          const protocols = checked(form, "protocols");
          const body = changes(user, values, protocols);
          const save = async () => done("the user is saved",
            await api("PATCH", path`/users/${user.name}`, { body }));
          const warning = (values.state !== "active" || !protocols.includes("account")) &&
            await lockOutNote(user.name);
          if (warning)
            ask({ title: "Lock yourself out?", verb: "Lock me out", destroys: true, work: save },
              warning);
          else if (Object.keys(body).length > 0) await save();
        } },
    field("full_name", "Full name", { value: user.full_name ?? "" }),
    select("state", "State", STATES, stateOf(user)),
    checkboxes("protocols", "May use", PROTOCOLS, user.protocols));
}

function askWake({ name }) {
  ask({ title: `Wake ${name}?`, verb: "Wake",
        work: async () => done("the account is active",
          await api("PATCH", path`/users/${name}`, { body: { wake: true } })) },
    h("p", {}, "Logins work again, and the account's filters can forward mail. A user who has " +
      "this name in an account source gets the account and its mail."));
}

function askRename({ name }) {
  ask({ title: `Rename ${name}`, verb: "Rename",
        work: (values) => claimName(qualified(values.to), async (consent) => {
          const body = { to: qualified(values.to), keep_address: "keep" in values, ...consent };
          const answer = await api("POST", path`/users/${name}/rename`, { body, isSlow: true });
          done("the user is renamed", answer, goTo(path`/users/${answer.name ?? body.to}`));
        }) },
    field("to", "New name", { value: name, required: true }),
    checkbox("keep", "Keep the old address as an alias", true),
    hint("The user's connections are closed, and mail programs need the new name."));
}

const askRemove = async ({ name }) => askWithPreview({
  title: `Remove ${name}?`, verb: "Remove user", route: path`/users/${name}`, isSlow: true,
  after: (answer) => done(`removed ${name}`, answer, goTo("/users")),
  remarks: await lockOutNote(name),
});

function appPasswords({ name }) {
  const revoke = ({ label }) => danger("Revoke", () => askWithPreview({
    title: `Revoke “${label}”?`, verb: "Revoke",
    route: path`/users/${name}/app-passwords/${label}`,
    after: (answer) => done("the application password is revoked", answer),
  }), label);
  return list({
    title: "Application passwords", route: path`/users/${name}/app-passwords`,
    none: "The user has none.",
    columns: [
      ["Label", (one) => text(one.label)],
      ["Last used", (one) => (one.last_used ? time(1000 * one.last_used) : "Never")],
      ["", revoke, "actions"],
    ],
  });
}

function sharedFolders({ name }) {
  const change = async (one, route, whom, words) => {
    const body = { mailbox: one.mailbox, ...whom };
    await done(words, await evenInPart(api("POST", route, { body, isSlow: true })));
  };
  const toggle = (one) => (one.subscribed
    ? button("Unsubscribe", () => change(one, "/subscriptions/remove", { users: [name] },
      "the folder is unsubscribed"), { about: one.folder })
    : button("Subscribe", () => change(one, "/subscriptions", { users: [name] },
      "the folder is subscribed"), { about: one.folder }));
  const forAll = (one) => button("For everyone", () => ask(
    { title: `Subscribe ${one.folder}?`, verb: "Subscribe",
      work: () => change(one, "/subscriptions", { all: true }, "the folder is subscribed") },
    h("p", {}, "It is subscribed for everyone with access. Each user can unsubscribe it.")),
  { about: one.folder });
  return list({
    title: "Shared folders", route: path`/users/${name}/shared-folders`,
    none: "No folder is shared with the user.",
    columns: [
      ["Folder", (one) => text(one.folder)],
      ["", (one) => [toggle(one), forAll(one)], "actions"],
    ],
  }).catch((error) => (error.status === 403 ? [] : Promise.reject(error))); // an administrator
}

const links = (view, all) =>
  all.length ? all.map((name, i) => [i > 0 && ", ", link(view, name)]) : "None";

const accountCard = (user) => card("Account", button("Edit", () => askEdit(user)), facts([
  ["State", badges(user)],
  ["May use", user.protocols.length === PROTOCOLS.length ? "Everything"
    : PROTOCOLS.filter(([id]) => user.protocols.includes(id))
      .map(([, name]) => name).join(" · ") || "Nothing"],
  ["Last login", lastLogin(user)],
  twoFactorFact(user),
  ["Aliases", links("aliases", user.aliases)],
  ["Groups", links("groups", user.acl_groups)],
  user.sends_as.length > 0 && ["May send as", links("users", user.sends_as)],
  user.admin_of.length > 0 && ["Administers", links("domains", user.admin_of)],
]));

function sendersCard({ name, senders }) {
  const change = async (method, who, words) =>
    done(`${words} ${who}`, await api(method, path`/users/${name}/senders/${who}`));
  const askSender = () => ask(
    { title: `Who may send as ${name}?`, verb: "Allow",
      work: ({ who }) => change("PUT", qualified(who), "allowed") },
    field("who", "User or group:NAME", { required: true }));
  return card("Others who may send as this user", button("Allow someone", askSender),
    lines(senders.map((who) => [
      text(who), danger("Revoke", () => change("DELETE", who, "revoked"), `the sender ${who}`),
    ])) || empty("There are none."));
}

const mailCard = (user) => card("Mail", button("Set quota", () => askUserQuota(user)), facts([
  ["Storage", usage(user.bytes, user.limit_bytes)],
  ["Messages", usage(user.messages, user.limit_messages, number)],
  ["Folders", number(user.mailboxes)],
  ...sendingFacts(user),
  ["Help desk", [link("find", user.name, "Find mail"), " · ",
                 link("deleted", user.name, "Deleted mail"), " · ",
                 link("history", user.name, "History"), " · ", link("trace", user.name, "Trace")]],
]));

function askHold({ name, hold }) {
  ask({ title: hold ? `Change the hold on ${name}` : `Put ${name} on hold?`,
        verb: hold ? "Save" : "Put on hold",
        async work({ reason, limit = "" }) {
          const body = { reason, ...filled({ limit_bytes: parseLimit(limit, true, []) }) };
          await done("the user is on hold",
            await api("PUT", path`/users/${name}/hold`, { body, isSlow: true }));
        } },
    field("reason", "Reason", { value: hold?.reason ?? "" }),
    session.cluster && field("limit", "Limit for deleted mail",
      { placeholder: hold ? size(hold.limit_bytes) : "default", about: "Such as 50 GB." }),
    hint("All mail is kept, also what the user deletes, and searches find it. The user is " +
      "not told. Only an administrator of the cluster can end a hold."));
}

const askEndHold = ({ name }) => askWithPreview({
  title: `End the hold on ${name}?`, verb: "End the hold", route: path`/users/${name}/hold`,
  isSlow: true, after: (answer) => done("the hold has ended", answer),
});

const holdCard = (user) => card("Hold", [
  button("Change the hold", () => askHold(user)),
  session.cluster && danger("End the hold", () => askEndHold(user)),
], facts([
  ["Since", time(1000 * user.hold.since)],
  user.hold.reason && ["Reason", text(user.hold.reason)],
  ["Deleted mail", usage(user.hold.bytes, user.hold.limit_bytes)],
]));

async function oneUser(name) {
  const user = await get(path`/users/${name}`);
  // A user of an account source has neither before the first login.
  const lists = await Promise.allSettled([
    list({
      title: "Sessions", route: path`/users/${user.name}/sessions`,
      buttons: danger("Disconnect", () => askDisconnect(user.name)),
      none: "The user is not connected.", columns: SESSION_COLUMNS,
    }),
    appPasswords(user),
    sharedFolders(user),
  ]);
  return [
    heading(user.name, user.full_name && text(user.full_name),
      user.dormant && button("Wake", () => askWake(user)),
      button("Set password", () => askPassword(user)),
      button("Rename", () => askRename(user)),
      user.name !== session.user && lockButton(user),
      !user.hold && button("Put on hold", () => askHold(user)),
      !user.hold && danger("Remove", () => askRemove(user)),
      !user.hold && session.cluster && danger("Erase", () => askErase(user.name))),
    h("div", { className: "columns" }, accountCard(user), mailCard(user),
      user.hold && holdCard(user), sendersCard(user),
      lists.map((one) => one.value ?? card(null, null, note(one.reason.message)))),
    userQueue(user),
  ];
}

// ---- all users ----

function askNewUser() {
  ask({ title: "Add a user", verb: "Add user",
        work: (values) => claimName(qualified(values.name), async (consent) => {
          const body = filled({
            name: qualified(values.name), password: values.password, ...consent,
            full_name: values.full_name, limit_bytes: parseLimit(values.bytes, true),
          });
          done(`added ${body.name}`, await api("POST", "/users", { body }),
            goTo(path`/users/${body.name}`));
        }) },
    field("name", "Name", { required: true, placeholder: example("jane"), inputMode: "email" }),
    passwordField(),
    field("full_name", "Full name", { autocapitalize: "words" }),
    field("bytes", "Quota", { placeholder: "default", about: "Such as 5 GB, or “none”." }));
}

// "@example.org" lists the users of that domain.
export async function users(name) {
  if (name === ERASED) return erasures();
  if (name && !name.startsWith("@")) return oneUser(name);
  const unused = filter("unused", "Last login", [["", "Any last login"],
    ...[30, 90, 365].map((days) => [days, `No login for ${days} days`])]);
  const larger = filter("larger", "Size", [["", "Any size"],
    ...[MIB, 100 * MIB, GIB, 10 * GIB].map((bytes) => [bytes, `Larger than ${size(bytes)}`])]);
  const held = checkbox("on_hold", "On hold", false);
  const since = (days) => days && Date.now() - days * DAY_MS;
  return [
    heading("Users", null, session.cluster && button("Erasures", showErasures),
      primary("Add user", askNewUser)),
    await list({
      route: "/users", search: "Search names or domains", typed: name,
      none: "There are no such users.", filters: [unused, larger, held], isSlow: true,
      query: () => ({ sizes: true, unused_since_ms: since(unused.firstChild.value),
                      larger: larger.firstChild.value,
                      on_hold: held.firstChild.checked || undefined }),
      sorts: { "Name": "name", "Last login": "last-login", "Size": "size", "Folders": "mailboxes" },
      columns: [
        ["Name", (user) => link("users", user.name)],
        ["Full name", (user) => user.full_name && text(user.full_name)],
        ["State", badges],
        ["Last login", lastLogin],
        ["Size", (user) => (Number.isFinite(user.bytes) ? size(user.bytes) : "Unknown"), "figure"],
        ["Folders", (user) => number(user.mailboxes), "figure"],
      ],
    }),
  ];
}
