// The account page. All data is inserted as text, never as markup.

import { copyText, dropStrayClicks } from "/account/clicks.js";
import { watchEnd } from "/account/ending.js";
import { request, serverNow, watchServer } from "/account/server.js";
import { isInUse, twoFactorSettings, withCode } from "/account/two-factor.js";

const HOUR_MS = 3600 * 1000;
const STORAGE_KEY = "mail-account";
const ENDED = "Your session has ended. Sign in again.";
const CHECK = "If you made a change, check whether it was saved.";
const PERMISSIONS = {
  imap: "Read mail (IMAP)",
  smtp: "Send mail (SMTP)",
  dav: "Use calendars and contacts",
  sieve: "Edit filters",
  pop3: "Download mail (POP3)",
};
const PROTOCOLS = {
  imap: "IMAP",
  smtp: "SMTP",
  dav: "Calendars and contacts",
  sieve: "Filters",
  pop3: "POP3",
  account: "Account page",
};
const SERVERS = {
  imap: "Incoming mail (IMAP)",
  smtp: "Outgoing mail (SMTP)",
  pop3: "Download (POP3)",
  sieve: "Filters (ManageSieve)",
};
const KINDS = { calendar: "Calendar", addressbook: "Address book" };
const ACCESS = {
  read: "Can read",
  write: "Can edit",
  admin: "Can edit and share",
  "free-busy": "Sees only busy times",
  denied: "Restricted",
  custom: "Custom access",
};
const ENTRIES_SHOWN = 100;
const VACATION_STATES = { off: "Off", planned: "Planned", on: "On", ended: "Ended" };
const POST = { method: "POST", headers: { "Content-Type": "application/json" } };
const SLOW_ACTIONS = /deleted$|undelete$|^restore-/;

let login = null; // {user, session, ends_ms}
let account = null; // the first "overview" of the login
let vacation = null; // {stored, values}: the reply, and what its form was given

// ---- elements and words ----

const $ = (selector) => document.querySelector(selector);
const valuesOf = (form) => Object.fromEntries(new FormData(form));

function make(tag, properties, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  element.append(...children);
  return element;
}

// A line of a list. With `verb`, it has a button that runs `action`.
function item(title, detail, { verb, action, className = "" } = {}) {
  const line = make("li", { className }, make("div", {},
    make("bdi", {}, title), make("p", { className: "hint" }, detail)));
  if (verb) {
    const button = make("button", { ariaLabel: `${verb}: ${title}` }, verb);
    line.append(on(button, "click", action));
  }
  return line;
}

function count(number, noun) {
  return `${number.toLocaleString("en")} ${noun}${number === 1 ? "" : "s"}`;
}

function size(bytes) {
  const units = ["bytes", "KB", "MB", "GB", "TB"];
  const power = Math.min(4, Math.floor(Math.log2(bytes || 1) / 10));
  return `${Number((bytes / 1024 ** power).toFixed(1))} ${units[power]}`;
}

function time(ms) {
  return new Date(ms).toLocaleString([],
    { dateStyle: "medium", timeStyle: "short" });
}

function period(ms) {
  const hours = Math.floor(ms / HOUR_MS);
  if (hours >= 48) return count(Math.floor(hours / 24), "day");
  return hours ? count(hours, "hour") : count(Math.ceil(ms / 60000), "minute");
}

function sentence(text) {
  return text.trim().replace(/^./, (first) => first.toUpperCase())
    .replace(/[^.]$/, "$&.");
}

// ---- calls ----

// A result that the server marks as incomplete is an error with that `result`.
// After one that `isUnknown`, a change may have been made.
async function call(action, input = {}) {
  const caller = login;
  const body = JSON.stringify({ ...input, ...caller && { user: caller.user, session: caller.session } });
  const response = await request(`/account/${action}`, { ...POST, body }, SLOW_ACTIONS.test(action));
  const { ok, status, json, text } = response ?? {};
  const failure = (words, more) => Object.assign(new Error(words), { status }, more);
  if (caller && caller === login && status === 401) leave(ENDED, true);
  if (caller !== login) throw failure(ENDED);
  if (ok && json?.complete === false) {
    throw failure("The server could do only a part of this. Try again later.",
      { result: json, isUnknown: true });
  }
  if (ok && json) return json;
  if (text) throw failure(text, { isUnknown: status === 500 });
  throw failure("The server did not answer." + (caller ? ` ${CHECK}` : ""), { isUnknown: true });
}

function report(section, text, failed) {
  const status = section.querySelector("[role=status]");
  status.classList.toggle("failed", failed);
  status.textContent = sentence(text);
}

// Shows the text that `work` returns, or its error, in the section.
async function run(section, work) {
  section.ariaBusy = "true";
  report(section, "", false);
  try {
    report(section, await work() ?? "", false);
  } catch (error) {
    report(section, error.message, true);
    if (error.isUnknown) refresh();
  }
  section.ariaBusy = "false";
}

function on(element, type, work) {
  element.addEventListener(type, async (event) => {
    const section = element.closest("section, header");
    const status = section.querySelector("[role=status]");
    event.preventDefault();
    if (section.ariaBusy === "true" && type !== "change") return;
    await run(section, () => work(element));
    if (!status.textContent) return;
    status.scrollIntoView({ block: "nearest" });
    if (!element.offsetParent) { // keep the keyboard's place
      status.tabIndex = -1;
      status.focus();
    }
  });
  return element;
}

// ---- loading ----

// By the id of a section: how its data is read, and how it is shown. The second
// function may return a text that says what is missing.
const LOADERS = {
  storage: [() => call("overview"), showAccount],
  connections: [() => call("connections"), showConnections],
  setup: [() => call("overview"), showSetup],
  vacation: [() => call("vacation"), showVacation],
  apps: [() => call("app-passwords"), showApps],
  "two-factor": [() => call("overview"), showTwoFactor],
  sharing: [readSharing, showSharing],
  deleted: [readDeleted, showDeleted],
  entries: [readEntries, showEntries],
};
const turns = {}; // of each section's latest load; an earlier one may take longer

// Removes the data of a section, but nothing that the user has entered.
function clear(id) {
  const section = $(`#${id}`);
  const scope = id === "sharing" ? section.parentElement : section;
  for (const part of scope.querySelectorAll("ul, dl, #usage")) part.replaceChildren();
  if (id === "vacation") $("#vacation .badge").hidden = true;
  if (id === "two-factor" && !isInUse(section)) $("#factor-settings").replaceChildren();
}

// It never fails: the section then has the reason, and the heartbeat tries again.
// A load does not keep the user from acting, as `run` does.
async function load(id) {
  const [read, show] = LOADERS[id];
  const content = $(`#${id} .content`);
  if (!content) return;
  const mine = (turns[id] ?? 0) + 1;
  turns[id] = mine;
  const isLatest = () => turns[id] === mine && content.isConnected;
  let failure = "";
  content.ariaBusy = "true";
  try {
    const data = await read();
    if (isLatest()) failure = show(data) ?? "";
  } catch (error) {
    if (isLatest()) clear(id);
    failure = `This cannot be shown now. ${sentence(error.message.replace(CHECK, ""))}`;
  }
  if (!isLatest()) return;
  content.ariaBusy = "false";
  if (content.querySelector(".unloaded")?.textContent === failure) return;
  content.querySelector(".unloaded")?.remove();
  if (failure) content.append(make("p", { role: "status", className: "failed unloaded" }, failure));
}

const shownSections = () => [...document.querySelectorAll(
  "[data-view]:not([hidden]) section:not([hidden])")].filter(({ id }) => id in LOADERS);

// Reads the view that is shown again.
function refresh() {
  if (!login) return;
  $("footer .hint").textContent = `As of ${time(Date.now())}`;
  for (const { id } of shownSections()) load(id);
}

function showOutage(state) {
  const text = !state ? "The server does not answer, so this page may be out of date." :
    state.no_majority ? "This server cannot reach a majority of the mail servers, so " +
      "signing in and this page do not work now. Try again later." : "";
  if ($("#outage").textContent !== text) $("#outage").textContent = text;
  if (text) return;
  for (const section of shownSections()) {
    if (section.querySelector(".content:not([aria-busy=true]) > .unloaded")) load(section.id);
  }
}

// ---- views ----

const viewOf = (link) => $(`[data-view=${link.hash.slice(2)}]`);

// Shows the view that the URL's fragment names, or else the first. Returns it.
function showView() {
  const links = [...document.querySelectorAll("nav a")];
  for (const link of links) {
    link.hidden = !viewOf(link).querySelector("section:not([hidden])");
  }
  const chosen =
    links.find((link) => link.hash === location.hash && !link.hidden) ?? links[0];
  for (const link of links) {
    link.ariaCurrent = link === chosen ? "page" : null;
    viewOf(link).hidden = link !== chosen;
  }
  $("nav").hidden = false;
  $("footer").hidden = false;
  document.title = `${chosen.textContent} · Mail account`;
  return viewOf(chosen);
}

function followLink() {
  if (!login || $("nav").hidden) return;
  const view = showView();
  const title = view.querySelector("section:not([hidden]) h2");
  title.tabIndex = -1;
  title.focus({ preventScroll: true });
  scrollTo(0, 0);
  for (const list of view.querySelectorAll("ul")) list.replaceChildren();
  $("#vacation .badge").hidden = true;
  refresh();
}

// ---- setting up a mail program ----

// The protocols that the site offers, and that the user may use.
const usable = (user) =>
  user.setup.protocols.filter((name) => user.protocols.includes(name));

const fact = (name, ...values) =>
  make("div", {}, make("dt", {}, name), ...values.map((value) => make("dd", {}, ...value)));

const literal = (text) => make("code", {}, text);

function serverFacts(user) {
  return Object.entries(SERVERS).flatMap(([protocol, name]) => {
    const servers = user.setup.servers.filter((one) => one.protocol === protocol);
    if (!servers.length || !usable(user).includes(protocol)) return [];
    return fact(name, ...servers.map(({ host, port, starttls }, i) =>
      [i ? "or " : "", literal(host), `, port ${port}, ${starttls ? "STARTTLS" : "SSL/TLS"}`]));
  });
}

// Calendars are served where this page is, unless the site names a server.
function addressFacts(user) {
  const { servers, jmap } = user.setup;
  const web = servers.find(({ protocol }) => protocol === "dav");
  const url = new URL(web ? `https://${web.host}:${web.port}` : location.origin);
  const facts = [];
  if (usable(user).includes("dav")) {
    facts.push(fact("Calendars and contacts (CalDAV, CardDAV)", [literal(url.href)]));
  }
  if (jmap && usable(user).includes("imap")) {
    if (jmap.port) Object.assign(url, { protocol: "https:", port: jmap.port });
    facts.push(fact("JMAP", [literal(`${jmap.url ?? url.origin}/.well-known/jmap`)]));
  }
  return facts;
}

function showSetup(user) {
  const { servers, address, login: name } = user.setup;
  const isAutomatic = servers.length > 0 && usable(user).includes("imap");
  $("#setup").hidden = !usable(user).length;
  $("#setup .hint").textContent = servers.length ?
    "Many programs need only your address and the password. If yours asks " +
      "for more, enter these." :
    "Your administrator can tell you the names of the mail servers.";
  $("#needs-app").hidden = !user.two_factor;
  $("#setup dl").replaceChildren(
    ...address && address !== name ? [fact("Address", [literal(address)])] : [],
    fact("User name", [literal(name)]),
    fact("Password", [user.two_factor ? "An application password" :
      "Your own, or an application password",
    make("p", { className: "hint" }, "As the method, choose “Normal password” or PLAIN. " +
      "Application passwords do not work with SCRAM.")]),
    ...serverFacts(user), ...addressFacts(user));
  $("#apple").hidden = !isAutomatic;
  $("#apple a").href = "/mail.mobileconfig" +
    (address ? `?emailaddress=${encodeURIComponent(address)}` : "");
}

// ---- storage, and what the account can do ----

function gauge(text, used, limit) {
  if (limit === null) return make("p", {}, text);
  const percent = limit ? Math.floor(100 * used / limit) : 100;
  const fill = make("div", {});
  fill.style.width = `${Math.min(percent, 100)}%`;
  return make("div", {}, `${text} (${percent}%)`,
    make("div", { className: percent >= 90 ? "bar full" : "bar" }, fill));
}

function showUsage({ bytes, limit_bytes, messages, limit_messages }) {
  const ofBytes = limit_bytes === null ? "" : ` of ${size(limit_bytes)}`;
  const number = limit_messages === null ? count(messages, "message") :
    `${messages.toLocaleString("en")} of ${count(limit_messages, "message")}`;
  $("#usage").replaceChildren(
    gauge(`${size(bytes)}${ofBytes} used`, bytes, limit_bytes),
    gauge(number, messages, limit_messages));
}

function showAbilities(user) {
  const kept = (ms) => ms ? `are kept for ${period(ms)}` : "are not kept";
  $("#password").hidden = !user.can_change_password && !user.password_url;
  $("#password form").hidden = !user.can_change_password;
  $("#password [name=user]").defaultValue = user.name;
  $("#apps [name=user]").defaultValue = user.name;
  $("#password-rule").textContent =
    `Use at least ${count(user.password_min, "character")}.`;
  $("#password-elsewhere").hidden = user.can_change_password;
  if (user.password_url) {
    Object.assign($("#password a"), { href: user.password_url, hidden: false });
  }
  $("#apps").hidden = !usable(user).length;
  $("#sharing").hidden = !user.has_calendars;
  $("#links").hidden = !user.has_calendars || !user.can_publish;
  $("#entries").hidden = !user.has_calendars || !user.keep_folders_ms;
  $("#entries .hint").textContent = "They are kept for " +
    `${period(user.keep_folders_ms)}. Restoring a meeting sends no invitations.`;
  $("#vacation").hidden = !user.can_reply;
  $("#deleted").hidden =
    !(user.keep_messages_ms || user.keep_expired_ms || user.keep_folders_ms);
  $("#retention").textContent = "Look in your Trash folder first. Messages " +
    `that are no longer there ${kept(user.keep_messages_ms)}. ` +
    (user.keep_expired_ms > user.keep_messages_ms ?
      `Messages that expire ${kept(user.keep_expired_ms)}. ` : "") +
    `Deleted folders ${kept(user.keep_folders_ms)}.`;
  for (const [value, text] of Object.entries(PERMISSIONS)) {
    if (!usable(user).includes(value)) continue;
    const box = make("input", { type: "checkbox", name: "protocols", value,
      defaultChecked: ["imap", "smtp", "dav"].includes(value) });
    $("#apps fieldset").append(make("label", { className: "choice" }, box, text));
  }
}

// The first answer decides which sections there are.
function showAccount(user) {
  $("#who h1").textContent = user.full_name ?? "Mail account";
  if (!account) {
    account = user;
    showAbilities(user);
    showSetup(user);
    if (!showView().contains($("#storage"))) refresh();
  }
  if (user.bytes !== null) return showUsage(user);
  clear("storage");
  return "Your usage cannot be read now.";
}

// ---- the vacation reply ----

// The form has days of the browser's time zone, and the server has times.
const dayOf = (ms) => new Date(ms - new Date(ms).getTimezoneOffset() * 60000)
  .toISOString().slice(0, 10);

function timesOf({ begins_ms, ends_ms }) {
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
  const span = [begins_ms && `from ${time(begins_ms)}`, ends_ms && `until ${time(ends_ms)}`]
    .filter(Boolean).join(" ");
  return `${span && `Saved: ${span}. `}Days are in your time zone, ${zone}.`;
}

// Unless the form `isSaved`, the fields that the user has changed stay.
function showVacation(stored, isSaved = false) {
  const form = $("#vacation form");
  const { subject, text, begins_ms, ends_ms, state } = stored;
  const fields = { subject, text, first_day: begins_ms ? dayOf(begins_ms) : "",
    last_day: ends_ms ? dayOf(ends_ms - 1) : "" };
  const values = {};
  for (const [name, value] of Object.entries(fields)) {
    const field = form.elements[name];
    const typed = field.value;
    const isEdited = !isSaved && vacation && typed !== vacation.values[name];
    values[name] = Object.assign(field.cloneNode(), { value }).value; // as the field has it
    if (!isEdited && typed !== values[name]) field.value = value;
  }
  vacation = { stored, values };
  form.hidden = false;
  Object.assign($("#vacation .badge"), { hidden: false, textContent: VACATION_STATES[state],
    className: state === "on" ? "badge" : "badge idle" });
  $("#vacation-times").textContent = timesOf(stored);
  $("#vacation-html").hidden = !stored.has_html;
  $("#vacation .primary").textContent = stored.enabled ? "Save" : "Turn on";
  $("#vacation-off").hidden = !stored.enabled;
}

// An unchanged field stands for what is stored now, which may be more exact, or newer.
function vacationInput(form, stored) {
  const isEdited = (name) => form.elements[name].value !== vacation.values[name];
  const fieldOf = (name) => (isEdited(name) ? form.elements[name].value : stored[name]);
  const timeOf = (name, hour, old) => (!isEdited(name) ? old
    : fieldOf(name) && Math.max(new Date(`${fieldOf(name)}T${hour}:00`), 1000));
  const begins = timeOf("first_day", "00", stored.begins_ms);
  const ends = timeOf("last_day", "24", stored.ends_ms);
  const input = { subject: fieldOf("subject"), text: fieldOf("text") };
  if (ends && ends <= serverNow()) throw new Error("The last day has already passed.");
  if (!isEdited("first_day") && !isEdited("last_day")) {
    return { ...input, first_day: stored.first_day, last_day: stored.last_day };
  }
  return { ...input,
    first_day: begins ? dayOf(begins) : "", begins_ms: String(begins || ""),
    last_day: ends ? dayOf(ends - 1) : "", ends_ms: String(ends || "") };
}

async function saveVacation(form) {
  const stored = await call("vacation-set", vacationInput(form, await call("vacation")));
  showVacation(stored, true);
  load("vacation"); // outdates a load that is under way
  if (stored.state === "ended") throw new Error("The last day has already passed.");
  return stored.state === "on" ? "Your vacation reply is on." :
    `Your vacation reply starts on ${time(stored.begins_ms)}.`;
}

async function endVacation() {
  await call("vacation-off");
  await load("vacation");
  return "Your vacation reply is off.";
}

// ---- passwords ----

async function changePassword(form) {
  const { password, new_password, repeated, revoke } = valuesOf(form);
  if (new_password !== repeated) throw new Error("The new passwords differ.");
  const { length } = (await call("app-passwords")).app_passwords;
  await call("password", { password, new_password, revoke: Boolean(revoke) });
  const apps = revoke ? " Your application passwords were revoked." :
    ` You still have ${count(length, "application password")}; see Passwords.`;
  leave(`Your password was changed. Sign in with the new one.${length ? apps : ""}`, false);
}

function showTwoFactor(user) {
  const send = (task, input) => call(`two-factor-${task}`, input);
  if (isInUse($("#two-factor"))) return;
  $("#factor-settings").replaceChildren(twoFactorSettings(user, send, () => call("overview")));
}

function showApps({ app_passwords }) {
  $("#apps ul").replaceChildren(...app_passwords.map((app) => item(app.label,
    app.protocols.map((name) => PROTOCOLS[name]).join(", ") + " · " +
      (app.last_used ? `last used ${time(1000 * app.last_used)}` : "never used"),
    { verb: "Revoke", action: () => revokeApp(app.label) })));
}

async function addApp(form) {
  const label = valuesOf(form).label.trim();
  const protocols = new FormData(form).getAll("protocols").join(",");
  if (!protocols) throw new Error("Choose what the password is allowed to do.");
  const { password } = await call("app-password-add",
    { label, protocols, password: valuesOf(form).password });
  form.reset();
  $("#new-secret bdi").textContent = label;
  $("#new-secret code").textContent = password;
  $("#new-secret").hidden = false;
  $("#new-secret").focus();
  await load("apps");
}

async function copySecret(button, noun = "password") {
  if (!await copyText(button.previousElementSibling)) throw new Error("Copy the selected text.");
  return `The ${noun} was copied.`;
}

async function revokeApp(label) {
  if (!confirm(`Revoke the password of “${label}”?`)) return "";
  await call("app-password-remove", { label });
  if ($("#new-secret bdi").textContent === label) $("#new-secret").hidden = true;
  await load("apps");
  return `The password of “${label}” was revoked.`;
}

// ---- deleted mail ----

// A restore that fails may have brought back a part, so the list is read anyway.
async function restore(id, action, input) {
  try {
    return await call(action, input);
  } finally {
    await load(id);
  }
}

async function restoreFolder({ id }) {
  const { folder, subfolders, subfolders_left, incomplete } =
    await restore("deleted", "restore-folder", { id });
  return [
    `The folder “${folder}” is back${subfolders ? `, with ${count(subfolders, "subfolder")}` : ""}.`,
    subfolders_left && "There is not enough free storage for all its subfolders.",
    incomplete && "Its messages may still be arriving. Check its subfolders, and who it is " +
      "shared with.",
  ].filter(Boolean).join(" ");
}

async function restoreMessages({ name, folder }, choice) {
  const result = await restore("deleted", "restore-messages", { mailbox: name, ...choice });
  const done = `Restored ${count(result.count, "message")} to “${folder}”. `;
  if (result.incomplete) throw new Error(`${done}The rest could not be restored. Try again later.`);
  return done + sentence(result.warning ?? "");
}

function folderItem(folder) {
  const content = "messages" in folder ?
    ` with ${count(folder.messages, "message")}` : "";
  return item(folder.folder, `Folder${content} · ${time(folder.deleted_ms)}`,
    { className: "group", verb: "Restore", action: () => restoreFolder(folder) });
}

function mailboxItems(mailbox, since_ms) {
  const { folder, messages, listed } = mailbox;
  const shown = listed.length < messages ? `, ${listed.length} shown` : "";
  return [
    item(folder, count(messages, "deleted message") + shown, {
      className: "group",
      verb: "Restore all",
      action: () => restoreMessages(mailbox, { since_ms, until_ms: listed[0]?.expunged_ms }),
    }),
    ...listed.map(({ id, subject, from, expunged_ms }) => item(
      subject || "(no subject)",
      `${from || "Unknown sender"} · ${time(expunged_ms)}`, {
        className: "member",
        verb: "Restore",
        action: () => restoreMessages(mailbox, { id }),
      })),
  ];
}

function readDeleted() {
  return call("deleted", { within_ms: $("#deleted select").value * HOUR_MS });
}

function showDeleted({ folders, folder_count, mailboxes, since_ms, incomplete }) {
  const items = folders.map(folderItem);
  const more = folder_count - folders.length;
  if (more) items.push(item("", `${count(more, "older folder")} not shown`));
  items.push(...mailboxes.flatMap((mailbox) => mailboxItems(mailbox, since_ms)));
  if (incomplete) items.push(item("", "Not all folders can be read now. Try again later."));
  if (!items.length) items.push(item("", "There is nothing to restore."));
  $("#deleted ul").replaceChildren(...items);
}

// ---- sharing ----

const titleOf = ({ title, name }) => title || name;

// The value of an option is [kind, name]. Without a name it means delegation.
const chosenIn = (section) => JSON.parse($(`${section} [name=collection]`).value);

function setOptions(select, options) {
  const { value } = select;
  select.replaceChildren(...options);
  if (options.some((option) => option.value === value)) select.value = value;
}

function collectionOption(collection) {
  const { kind, name } = collection;
  return new Option(`${KINDS[kind]}: ${titleOf(collection)}`,
    JSON.stringify([kind, name]));
}

function showAccessChoices() {
  const [kind, name] = chosenIn("#sharing");
  const words = ["read", "write"];
  if (name) words.push("admin");
  if (name && kind === "calendar") words.push("free-busy");
  setOptions($("#sharing [name=rights]"),
    words.map((word) => new Option(ACCESS[word], word)));
}

async function changeSharing(action, input, done) {
  const { warning } = await call(action, input);
  await load("sharing");
  return [done, warning && sentence(warning)].filter(Boolean).join(" ");
}

async function share(form) {
  const [kind, name] = chosenIn("#sharing");
  const identifier = valuesOf(form).identifier.trim();
  const done = await changeSharing(name ? `${kind}-share` : "calendar-delegate",
    { name, identifier, rights: valuesOf(form).rights }, `Shared with ${identifier}.`);
  form.elements.identifier.value = "";
  return done;
}

function shareeItem(identifier, access, action, name) {
  return item(identifier, ACCESS[access], {
    className: "member",
    verb: access === "denied" ? "" : "Remove",
    action: () => changeSharing(action, { name, identifier },
      `Removed ${identifier}.`),
  });
}

function showShares(own, delegates) {
  const group = (title, detail, members) => members.length ?
    [item(title, detail, { className: "group" }), ...members] : [];
  $("#sharing ul").replaceChildren(
    ...own.flatMap((each) => group(titleOf(each), KINDS[each.kind],
      each.shares.map((sharee) => shareeItem(sharee.with, sharee.access,
        `${each.kind}-unshare`, each.name)))),
    ...group("All calendars", "Delegates", delegates.map(({ name, access }) =>
      shareeItem(name, access, "calendar-undelegate"))));
  setOptions($("#sharing [name=collection]"), [...own.map(collectionOption),
    new Option("All calendars, with a delegate", JSON.stringify(["calendar"]))]);
  showAccessChoices();
}

function receivedItem(collection) {
  const { kind, owner, name, access, left } = collection;
  const title = titleOf(collection);
  const action = () => {
    if (!left && !confirm(`Leave “${title}” of ${owner}?`)) return "";
    return changeSharing("dav-leave",
      { kind, owner, name, returns: left ? "yes" : "" },
      left ? `“${title}” is shown again.` : `You have left “${title}”.`);
  };
  return item(title, `${KINDS[kind]} of ${owner} · ${ACCESS[access]}`,
    { verb: left ? "Show again" : "Leave", action });
}

async function publish(calendar) {
  const { path } = await call("calendar-publish", { name: calendar.name });
  $("#new-link bdi").textContent = titleOf(calendar);
  $("#new-link code").textContent = location.origin + path;
  $("#new-link").dataset.name = calendar.name;
  $("#new-link").hidden = false;
  $("#new-link").focus();
  await load("sharing");
}

async function unpublish(calendar) {
  const { name } = calendar;
  if (!confirm(`Revoke the link to “${titleOf(calendar)}”?`)) return "";
  await changeSharing("calendar-unpublish", { name });
  if ($("#new-link").dataset.name === name) $("#new-link").hidden = true;
  return "The link was revoked.";
}

function linkItem(calendar) {
  const [detail, verb, change] = calendar.published ?
    ["Has a link", "Revoke", unpublish] : ["No link", "Create link", publish];
  return item(titleOf(calendar), detail, { verb, action: () => change(calendar) });
}

async function readCollections() {
  const all = [];
  for (const kind of Object.keys(KINDS)) {
    const { collections } = await call(`${kind}-list`);
    all.push(...collections.map((collection) => ({ ...collection, kind })));
  }
  return all;
}

async function readSharing() {
  return { all: await readCollections(), ...await call("calendar-delegates") };
}

function showSharing({ all, delegates, acts_for }) {
  const own = all.filter(({ owner }) => !owner);
  const received = [
    ...all.filter(({ owner }) => owner).map(receivedItem),
    ...acts_for.map(({ name, access }) =>
      item("All calendars", `As a delegate of ${name} · ${ACCESS[access]}`)),
  ];
  showShares(own, delegates);
  $("#sharing form").hidden = false;
  $("#received ul").replaceChildren(...received);
  if (received.length) $("#received").hidden = false;
  $("#links ul").replaceChildren(
    ...own.filter(({ kind }) => kind === "calendar").map(linkItem));
}

// ---- deleted events and contacts ----

async function restoreEntries([kind, name], choice) {
  const { count: restored, skipped, warning, complete } = await restore("entries",
    `${kind}-undelete`, { name, ...choice }).catch((error) => error.result ?? Promise.reject(error));
  const done = `Restored ${count(restored, "item")}.` + (warning ? ` ${warning}` : "");
  if (skipped) {
    throw new Error(`${done} Skipped ${count(skipped, "item")} with a newer version in this or another collection.`);
  }
  if (complete === false) throw new Error(`${done} The rest could not be restored. Try again later.`);
  return done;
}

function entryItem(chosen, { entry, title, start, deleted_ms }) {
  const day = start?.match(/^(\d{4})(\d\d)(\d\d)/)?.slice(1).join("-");
  return item(title || "(no title)",
    `${day ? `Starts ${day} · ` : ""}Deleted ${time(deleted_ms)}`, {
      className: "member",
      verb: "Restore",
      action: () => restoreEntries(chosen, { entry }),
    });
}

async function readEntries() {
  const own = (await readCollections()).filter(({ owner }) => !owner);
  setOptions($("#entries [name=collection]"), own.map(collectionOption));
  if (!own.length) return { count: 0, entries: [] };
  const chosen = chosenIn("#entries");
  const hours = Number($("#entries [name=hours]").value);
  const since_ms = hours ? serverNow() - hours * HOUR_MS : 0;
  return { ...await call(`${chosen[0]}-deleted`, { name: chosen[1], since_ms }), chosen, since_ms };
}

function showEntries({ count: total, entries, chosen, since_ms }) {
  const shown = entries.sort((a, b) => b.deleted_ms - a.deleted_ms)
    .slice(0, ENTRIES_SHOWN).map((entry) => entryItem(chosen, entry));
  const head = item(count(total, "deleted item"),
    shown.length < total ? `${shown.length} shown` : "", {
      className: "group",
      verb: "Restore all",
      action: () => restoreEntries(chosen, { since_ms }),
    });
  $("#entries ul").replaceChildren(
    total ? head : item("", "There is nothing to restore."), ...shown);
}

// ---- connections ----

function showConnections({ connections, incomplete }) {
  const groups = new Map();
  for (const { protocol, ip, tls, seconds } of connections) {
    const title = `${PROTOCOLS[protocol] ?? protocol} from ${ip}` +
      (tls ? "" : ", not encrypted");
    groups.set(title, [...groups.get(title) ?? [], seconds]);
  }
  $("#connections ul").replaceChildren(...[...groups].sort().map(
    ([title, ages]) => item(title, `${count(ages.length, "connection")} · ` +
      `since ${time(serverNow() - 1000 * Math.max(...ages))}`)));
  return incomplete ? "A server did not answer, so the list may be incomplete." : "";
}

// ---- signing in and out ----

// A browser may forbid storage. A reload then signs the user out.
function withStorage(use) {
  try {
    return use(sessionStorage);
  } catch {
    return null;
  }
}

function enter(newLogin) {
  login = newLogin;
  withStorage((storage) => storage.setItem(STORAGE_KEY, JSON.stringify(login)));
  watchEnd(login.ends_ms, () => leave(ENDED, true));
  $("#welcome").hidden = true;
  $("#account").hidden = false;
  $("#account").replaceChildren($("#account-template").content.cloneNode(true));
  $("#address").textContent = login.user;
  $("#who h1").focus();
  on($("#sign-out"), "click", signOut);
  on($("#vacation form"), "submit", saveVacation);
  on($("#vacation-off"), "click", endVacation);
  on($("#password form"), "submit", changePassword);
  on($("#apps form"), "submit", addApp);
  on($("#copy"), "click", copySecret);
  on($("#sharing form"), "submit", share);
  on($("#sharing [name=collection]"), "change", showAccessChoices);
  on($("#new-link button"), "click", (button) => copySecret(button, "link"));
  on($("#connections button"), "click", () => load("connections"));
  $("#entries [name=hours]").append(...$("#deleted select").cloneNode(true).options);
  $("#entries [name=hours]").value = "0";
  for (const id of ["deleted", "entries"]) on($(`#${id}`), "change", () => load(id));
  $("footer button").addEventListener("click", refresh);
  $("nav").addEventListener("click", ({ target }) => target.hash === location.hash && refresh());
  $("[data-view=overview]").hidden = false; // until the first answer
  refresh();
}

function leave(text, failed) {
  login = account = vacation = null;
  withStorage((storage) => storage.removeItem(STORAGE_KEY));
  watchEnd();
  $("#account").replaceChildren();
  $("#account").hidden = true;
  document.title = "Mail account";
  $("#welcome").hidden = false;
  $("#sign-in [name=user]").focus();
  report($("#sign-in"), text, failed);
}

async function signIn(form) {
  const { user, password } = valuesOf(form);
  const result = await withCode(form,
    (code) => call("sign-in", { user: user.trim(), password, code }));
  if (!result) return;
  form.reset();
  enter({ user: result.user, session: result.session,
    ends_ms: Date.now() + result.lifetime_ms });
}

// The browser forgets the secret even if the server cannot be reached.
async function signOut() {
  const mine = login;
  const hasEnded = await call("sign-out").then(() => true, (error) => error.status === 401);
  if (login && login !== mine) return;
  if (hasEnded) leave("You are signed out.", false);
  else leave("The server has not confirmed the sign-out. This browser has forgotten your " +
    `session, but it may stay valid until ${time(mine.ends_ms)}.`, true);
}

on($("#sign-in form"), "submit", signIn);
addEventListener("hashchange", followLink);
document.addEventListener("visibilitychange", () => document.hidden || refresh());
dropStrayClicks();
watchServer("/account/state", { ...POST, body: "{}" }, showOutage);
const saved = withStorage((storage) => JSON.parse(storage.getItem(STORAGE_KEY)));
if (saved) enter(saved);
else leave("", false);
