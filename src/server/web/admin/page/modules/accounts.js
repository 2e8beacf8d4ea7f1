// Aliases, groups and domains: names that have a list of users.

import { api, get, path, session } from "./api.js";
import { dnsCard } from "./dns.js";
import { ask, askWithPreview, badge, button, card, confirmDomain, confirmed, danger, done, empty,
  evenInPart, facts, field, h, heading, hint, lines, link, list, note, primary, problem, prose,
  text, usage } from "./ui.js";
import { askQuota, example, qualified } from "./users.js";
import { names, number, outside, sharedTitle } from "./words.js";

const MEMBERS_IN_A_ROW = 4;
const MEMBERS_SHOWN = 100;

const ALIASES = {
  view: "aliases", title: "Aliases", noun: "alias", sample: "info", members: "Delivers to",
  about: "Further addresses for one or more users.",
  nameHint: "@example.org gets all mail for the unknown addresses of that domain.",
  memberHint: "Users, other aliases or group:NAME, one on each line.",
};

const GROUPS = {
  view: "groups", title: "Groups", noun: "group", sample: "staff", members: "Members",
  about: "Folders can be shared with a group as group:NAME.",
  memberHint: "Users, one on each line.",
};

const goTo = (view) => () => { location.hash = `/${view}`; };

// ---- aliases and groups ----

// Each is the view that shows it, its name, and where it is removed.
const membersOf = (one) => [
  ...one.users.map((name) => ["users", name]),
  ...(one.aliases ?? []).map((name) => [name.startsWith("@") ? null : "aliases", name]),
  ...(one.groups ?? []).map((name) => [null, name]),
  ...(one.outside ?? []).map((name) => [null, name, "outside"]),
  ...(one.folders ?? []).map((name) => [null, sharedTitle(name), "folders", name]),
];

const PLACES = { outside: "Outside", folders: "Folder" };

const memberLink = ([view, name, place]) =>
  (view ? link(view, name) : [text(name), place && [" ", badge(PLACES[place])]]);

const POSTER_HINT = "A user, group:NAME, an address, @example.org or “anyone”.";

const poster = (typed) => (typed.trim() === "anyone" ? "anyone" : qualified(typed));

const otherMemberFields = (isNew) => [
  field("outside", "Outside addresses",
    { tag: "textarea", rows: 2, about: "Their mail leaves this server." }),
  field("folder", "Shared folder", { about: "Such as news/2027, without “Shared Folders”." }),
  isNew && field("from", "Only takes mail from",
    { about: `This makes it a list, of up to 50,000 members. ${POSTER_HINT}` }),
];

const otherMembers = ({ outside: addresses = "", folder = "", from = "" }) => ({
  ...(names(addresses).length > 0 && { outside: names(addresses) }),
  ...(folder.trim() && { folder: folder.trim() }),
  ...(from.trim() && { list: true, from: poster(from) }),
});

function postersCard({ name, list: isList, posters }) {
  const title = "Takes mail from";
  const change = async (body) =>
    done(`saved ${name}`, await api("PATCH", path`/aliases/${name}`, { body }));
  const askPoster = () => ask(
    { title: `Who may send to ${name}?`, verb: "Add",
      work: ({ from }) => change({ list: true, from: poster(from) }) },
    field("from", "Sender", { required: true, about: POSTER_HINT }),
    !isList && hint("Mail from others is then refused, and members can no longer send as it."));
  const askOpen = () => ask(
    { title: `Open ${name} to anyone?`, verb: "Open it", destroys: true,
      work: () => change({ list: false }) },
    h("p", {}, "It is then an ordinary alias, and its members can send as it."));
  if (!isList) return card(title, button("Make it a list", askPoster), empty("Anyone."));
  return card(title, [button("Add a sender", askPoster), danger("Make it an alias", askOpen)],
    lines(posters.map((who) => [
      text(who), danger("Remove", () => change({ not_from: who }), `the sender ${who}`),
    ])) || empty(session.cluster ? "Nobody." : "Nobody in your domain."));
}

// A line for `lines`, if there are members that a domain's administrator may only count.
const outsideLines = ({ outside_count: value }) => (value > 0 ? [outside(value)] : []);

// The request for a new one would also add members to one that exists.
async function confirmName(kind, name) {
  const one = await get(path`/${kind.view}/${name}`)
    .catch((error) => (error.status === 404 ? null : Promise.reject(error)));
  if (!one) return confirmDomain(name);
  const all = membersOf(one);
  return confirmed(`The ${kind.noun} ${one.name} exists`, "Add to it",
    h("p", {}, "It keeps its present members:"),
    lines([...all.slice(0, MEMBERS_SHOWN).map(([, member]) => text(member)), ...outsideLines(one)]),
    all.length > MEMBERS_SHOWN && hint(`And ${number(all.length - MEMBERS_SHOWN)} more.`));
}

function askMembers(kind, name) {
  ask({ title: name ? `Add to ${name}` : `Add ${kind === ALIASES ? "an" : "a"} ${kind.noun}`,
        verb: "Add",
        async work(values) {
          const users = names(values.users).map(qualified);
          const body = { name: name ?? qualified(values.name),
                         ...(users.length > 0 && { users }), ...otherMembers(values) };
          if (!name && !await confirmName(kind, body.name)) return false;
          await done(`saved ${body.name}`, await api("POST", `/${kind.view}`, { body }));
        } },
    !name && field("name", "Name",
      { required: true, placeholder: example(kind.sample), about: kind.nameHint }),
    field("users", kind.members,
      { tag: "textarea", rows: 4, required: kind === GROUPS, about: kind.memberHint }),
    kind === ALIASES && otherMemberFields(!name));
}

const askRemove = (kind, name) => askWithPreview({
  title: `Remove ${name}?`, verb: `Remove ${kind.noun}`, route: path`/${kind.view}/${name}`,
  after: (answer) => done(`removed ${name}`, answer, goTo(kind.view)),
});

function askRemoveMember(kind, one, [, member, place = "users", stored = member]) {
  const { name, outside_count: others = 0 } = one;
  const isLast = !one.list && membersOf(one).length + others === 1;
  ask({ title: `Remove ${member}?`, verb: "Remove", destroys: true,
        work: async () => done(`removed ${member}`,
          await api("DELETE", path`/${kind.view}/${name}/${place}/${stored}`),
          isLast ? goTo(kind.view) : undefined) },
    h("p", {}, text(`This takes ${member} out of the ${kind.noun} ${name}.`)),
    isLast && hint(`The ${kind.noun} ends with its last member.`),
    others > 0 && hint(`The ${kind.noun} goes on, with ${outside(others)}.`));
}

async function oneRoster(kind, name) {
  const one = await get(path`/${kind.view}/${name}`);
  const all = membersOf(one);
  const input = h("input", { type: "search", placeholder: "Search", ariaLabel: "Search" });
  const shown = h("div", {});
  const show = () => {
    const wanted = input.value.trim().toLowerCase();
    const found = all.filter(([, member]) => member.toLowerCase().includes(wanted));
    shown.replaceChildren(
      lines(found.slice(0, MEMBERS_SHOWN).map((member) => [
        memberLink(member),
        danger("Remove", () => askRemoveMember(kind, one, member), member[1]),
      ]).concat(outsideLines(one))) || empty("There are none."),
      found.length > MEMBERS_SHOWN
        ? hint(`And ${number(found.length - MEMBERS_SHOWN)} more; narrow the search.`) : "");
  };
  input.addEventListener("input", show);
  show();
  return [
    heading(one.name, null, danger(`Remove ${kind.noun}`, () => askRemove(kind, one.name))),
    one.hidden_by && note(`mail to this name goes only to the user ${one.hidden_by}; the ` +
      "members get it again when that user is renamed or removed"),
    card(kind.members, button("Add", () => askMembers(kind, one.name)),
      all.length > MEMBERS_SHOWN && input, shown),
    kind === ALIASES && !one.name.startsWith("@") && postersCard(one),
  ];
}

function someMembers(one) {
  const some = membersOf(one);
  return [
    some.map((member, i) => [i > 0 && ", ", memberLink(member)]),
    one.member_count > some.length && ` and ${number(one.member_count - some.length)} more`,
    one.outside_count > 0 && [some.length > 0 && " and ", outside(one.outside_count)],
  ];
}

const rosters = (kind) => async (name) => (name ? oneRoster(kind, name) : [
  heading(kind.title, kind.about, primary(`Add ${kind.noun}`, () => askMembers(kind))),
  await list({
    route: `/${kind.view}`, search: `Search ${kind.view}`,
    none: `There are no ${kind.view} yet.`, query: () => ({ members: MEMBERS_IN_A_ROW }),
    columns: [
      ["Name", (one) => [link(kind.view, one.name),
                         one.list && [" ", badge("List", "info")],
                         one.hidden_by && [" ", badge("Hidden by a user", "warning")]]],
      [kind.members, someMembers],
    ],
  }),
]);

export const aliases = rosters(ALIASES);
export const groups = rosters(GROUPS);

// ---- domains ----

function askNewDomain() {
  ask({ title: "Add a domain", verb: "Add domain",
        async work(values) {
          const body = { name: values.name.trim() };
          await done(`added ${body.name}`, await api("POST", "/domains", { body }));
        } },
    field("name", "Domain", { required: true, placeholder: "example.org" }),
    hint("Its users are kept apart from those of other domains. It can have its own " +
      "quota and administrators."));
}

const administratorRoute = (domain, user) => path`/domains/${domain}/administrators/${user}`;

function askGrant(domain) {
  ask({ title: `New administrator of ${domain}`, verb: "Add",
        work: async ({ user }) => done(`added ${user}`,
          await api("PUT", administratorRoute(domain, user.trim()))) },
    field("user", "User", { required: true, placeholder: `boss@${domain}` }),
    hint("The user can then log in here, and manage the domain's accounts and mail."));
}

function askRevoke(domain, user) {
  ask({ title: `Remove ${user}?`, verb: "Remove", destroys: true,
        work: async () => done(`removed ${user}`,
          await api("DELETE", administratorRoute(domain, user))) },
    h("p", {}, text(user === session.user
      ? "This is your own account. It still administers the whole cluster."
      : `The user no longer administers ${domain}. The account stays.`)));
}

const askRemoveDomain = (name) => askWithPreview({
  title: `Remove ${name}?`, verb: "Remove domain", route: path`/domains/${name}`,
  after: (answer) => done(`removed ${name}`, answer, goTo("domains")),
});

// After a part of the rename, the same request waits for the rest.
const confirmRename = (name, to) => askWithPreview({
  title: `Rename ${name} to ${to}?`, verb: "Rename domain", method: "POST",
  route: path`/domains/${name}/rename`, body: { to }, isSlow: true,
  after: (answer) => done(`the domain is now ${answer.name}`, answer, goTo("domains")),
});

function askRenameDomain(name) {
  ask({ title: `Rename ${name}`, verb: "Continue",
        work: ({ to }) => confirmRename(name, to.trim()) },
    field("to", "New name", { required: true, placeholder: "example.org" }),
    hint("Its users, aliases, groups, shared folders, quota and administrators move."));
}

async function finishRename({ name, renaming_to: to }) {
  const answer = await evenInPart(
    api("POST", path`/domains/${name}/rename`, { body: { to }, isSlow: true }));
  if (answer.done) return done(`the domain is now ${to}`, answer, goTo("domains"));
  ask({ title: `${name} is not renamed yet` },
    lines(answer.waiting.map((one) => [text(one.name), hint(prose(one.reason))])));
}

const renameBadge = (domain) => [
  domain.renaming_to && badge(`Being renamed to ${domain.renaming_to}`, "warning"),
  domain.renamed_to && badge(`Renamed to ${domain.renamed_to}`),
];

// The sum reads every user's usage, so the view does not wait for it.
function domainMailCard(name) {
  const title = "Mail of all its users";
  const route = path`/quotas/domains/${name}`;
  const waiting = Object.assign(card(title, null, empty("Counting…")), { ariaBusy: "true" });
  get(route, {}, true).then((quota) => card(title,
    session.cluster && button("Set quota", () => askQuota(`Quota of ${name}`, route, quota)),
    facts([["Storage", usage(quota.bytes, quota.limit_bytes)],
           ["Messages", usage(quota.messages, quota.limit_messages, number)]])),
  (error) => card(title, null, problem(error))).then((counted) => {
    waiting.replaceChildren(...counted.childNodes);
    waiting.ariaBusy = null;
  });
  return waiting;
}

async function oneDomain(typed) {
  const [domain] = (await get("/domains", { domain: typed })).items;
  if (!domain) throw new Error(`the domain “${typed}” has not been added`);
  const { name, administrators } = domain;
  const { cluster } = session;
  return [
    heading(name, [link("users", `@${name}`, "List its users"), " ", renameBadge(domain)],
      cluster && !domain.renamed_to && (domain.renaming_to
        ? button("Finish the rename", () => finishRename(domain))
        : button("Rename", () => askRenameDomain(name))),
      cluster && danger("Remove domain", () => askRemoveDomain(name))),
    h("div", { className: "columns" },
      domainMailCard(name),
      card("Administrators", cluster && button("Add", () => askGrant(name)),
        lines(administrators.map((user) => [
          link("users", user), cluster && danger("Remove", () => askRevoke(name, user), user),
        ]).concat(outsideLines(domain))) || empty("It has none of its own."))),
    dnsCard(name),
  ];
}

export async function domains(name) {
  if (name || !session.cluster) return oneDomain(name || session.domain);
  return [
    heading("Domains", "Those that are kept apart from the others.",
      primary("Add domain", askNewDomain)),
    await list({
      route: "/domains", search: "Search domains", none: "No domain has been added yet.",
      columns: [
        ["Domain", (one) => [link("domains", one.name), " ", renameBadge(one)]],
        ["Administrators", (one) =>
          one.administrators.map((user, i) => [i > 0 && ", ", link("users", user)])],
      ],
    }),
  ];
}
