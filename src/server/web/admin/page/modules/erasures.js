// Erasing users, and what is left of them.

import { api, filled, path } from "./api.js";
import { ask, badge, danger, done, field, h, heading, hint, list, note, prose, text, twoLines,
  views } from "./ui.js";
import { count, time } from "./words.js";

const until = (item) => (item.until_ms ? `, until ${time(item.until_ms)}` : "");

// By the kind of an item of "left" or "outside".
const REMAINS = {
  rows: () => "The mail is being deleted",
  node: (item) => `The files of ${item.node}`,
  bucket: (item) => `The bucket${until(item)}`,
  backup: () => "No backup has recorded it yet",
  shared: (item) => `${count(item.count, "message")} that others have too`,
  snapshots: () => "Earlier backups",
  offsite: (item) => `The off-site backup${until(item)}`,
  versions: () => "Old versions in the bucket",
  former_bucket: () => "A former bucket",
  former_prefixes: () => "Objects from before the cluster was moved",
  old_server: () => "The old server",
  removed_nodes: () => "Removed nodes",
  source: () => "The account source",
  system: () => "System logs, the MTA's queue, exports",
};

const remains = (items) =>
  items.map((item) => h("div", {}, text(REMAINS[item.kind]?.(item) ?? item.text)));

// The argument of the view "users" for the list. No user has this name.
export const ERASED = "!erased";

export function showErasures() {
  if (location.hash === `#/users/${ERASED}`) views.reload();
  else location.hash = `/users/${ERASED}`;
}

async function askAgain(name, id) {
  const route = path`/users/${name}/erase`;
  const body = filled({ id, wait: false });
  const preview = await api("POST", route, { query: { dry_run: true }, body, isSlow: true });
  ask({ title: `Erase ${name}?`, verb: "Erase user", destroys: true,
        async work({ again }) {
          if (again.trim() !== name) throw new Error("The name does not match.");
          done(`the erasure of ${name} has begun`,
            await api("POST", route, { body, isSlow: true }), showErasures);
        } },
    preview.actions.map((action) => h("p", {}, text(`This will ${action}.`))),
    preview.note && hint(prose(preview.note)),
    preview.final && note("this cannot be undone", "bad"),
    field("again", "Type the name again", { required: true }));
}

const askWho = (name, problem) =>
  ask({ title: "Erase a user", verb: "Continue",
        work: (values) => askAgain(values.name.trim(), Number(values.id) || undefined) },
    problem && note(problem),
    field("name", "Name", { value: name, required: true,
                            about: "Of a present or a removed user." }),
    field("id", "ID", { inputMode: "numeric",
                        about: "Only if several users have had the name." }));

// The refusal lists the users who have had the name.
export const askErase = (name) => askAgain(name).catch((error) =>
  error.status === 422 ? askWho(name, error.message) : Promise.reject(error));

export async function erasures() {
  return [
    heading("Erasures", "Users who are erased from all nodes, and whom no restore brings back.",
      danger("Erase a user", () => askWho(""))),
    await list({
      route: "/erasures", search: "Search names", none: "No user was erased.",
      columns: [
        ["User", (one) => twoLines(text(one.name), time(one.time_ms))],
        ["Left in the cluster",
         (one) => (one.left.length ? remains(one.left) : badge("Nothing", "good"))],
        ["Beyond its reach", (one) => remains(one.outside)],
      ],
    }),
  ];
}
