// A stolen account: locking and unlocking it, and its sending limit.

import { api, get, path } from "./api.js";
import { ask, button, checkbox, checked, danger, done, evenInPart, field, h, hint, lines, note,
  shortfallNote, text, usage } from "./ui.js";
import { count, number, parseLimit } from "./words.js";

// [key in the answer, word of "revoke", title, what revoking does]
const LEFTOVERS = [
  ["forwards", "forwards", "Filters send mail to", "Turn the filters off"],
  ["vacation", "vacation", "Vacation reply", "Turn the reply off"],
  ["shares", "shares", "Shared", "End these shares"],
  ["delegates", "delegates", "Calendar delegates", "Remove these delegates"],
  ["links", "links", "Published", "End these links"],
  ["send_as", "send-as", "May send as the user", "Take this right away"],
  ["app_passwords", "app-passwords", "Application passwords", "Revoke these passwords"],
];

// Locking again changes nothing, and lists what is there now.
const lock = (name) => evenInPart(api("POST", path`/users/${name}/lock`, { isSlow: true }));

function findings(found, offersChoice) {
  const part = (word, title, items, label) => h("fieldset", {}, h("legend", {}, title),
    lines(items.map(text)), offersChoice && checkbox("revoke", label, true, word));
  const parts = LEFTOVERS.filter(([key]) => found[key].length > 0)
    .map(([key, word, title, label]) => part(word, title, found[key], label));
  if (found.queue > 0)
    parts.push(part("queue", "Unsent mail", [count(found.queue, "message")], "Do not send it"));
  return [
    shortfallNote(found), found.warning && note(found.warning),
    parts.length > 0 ? parts : hint("No forwards, shares or application passwords were found."),
    found.unlisted > 0 && hint(`And ${number(found.unlisted)} more.`),
    found.two_factor && hint("Two-factor login is on. Reset it if the user has not set it up."),
  ];
}

function askLock({ name }) {
  ask({ title: `Lock ${name}?`, verb: "Lock", destroys: true,
        async work() {
          const found = await lock(name);
          await done("the account is locked", found);
          ask({ title: `What a thief may have left for ${name}` }, findings(found, false),
            hint("Set a new password next. Unlocking can then revoke all of this."));
        } },
    h("p", {}, "This is for a stolen account. All logins end at once, and its outgoing mail " +
      "waits. Mail still arrives."));
}

async function askUnlock({ name }) {
  if (!(await get(path`/users/${name}`)).locked) return done("the account is unlocked already");
  ask({ title: `Unlock ${name}?`, verb: "Unlock", destroys: true,
        async work(_values, form) {
          const body = { revoke: ["none", ...checked(form, "revoke")] };
          await done("the account is unlocked", await evenInPart(api("POST",
            path`/users/${name}/unlock`, { body, isSlow: true })));
        } },
    h("p", {}, "Set a new password first, or the thief can log in again."),
    findings(await lock(name), true));
}

export const lockButton = (user) => (user.locked ? button("Unlock", () => askUnlock(user))
  : danger("Lock", () => askLock(user)));

function askSendLimit({ name, send_limit: now }) {
  ask({ title: `Sending limit of ${name}`, verb: "Save",
        async work({ limit }) {
          const body = { send_limit: parseLimit(limit, false) };
          if (!body.send_limit) return false;
          await done("the limit is set", await api("PATCH", path`/users/${name}`, { body }));
        } },
    field("limit", "Recipients in an hour", { required: true, placeholder: String(now ?? "none"),
                                              about: "A number, “none” or “default”." }),
    hint("Only an administrator of the whole cluster can raise it."));
}

export const sendingFacts = (user) => [
  ["Recipients this hour", [usage(user.sent_this_hour, user.send_limit, number),
    user.forwarded_this_hour > 0 && hint(`And ${number(user.forwarded_this_hour)} by filters.`),
    button("Set limit", () => askSendLimit(user))]],
  user.forwards?.length > 0 && ["Forwards to", text(user.forwards.join(", "))],
];
