// The administrator's page: the login, the menu, and the choice of a view by the
// fragment of the URL. A view is a function that returns its elements.

import { aliases, domains, groups } from "./modules/accounts.js";
import { api, session } from "./modules/api.js";
import { certificate } from "./modules/certificate.js";
import { dropStrayClicks } from "./modules/clicks.js";
import { health, migration, nodes } from "./modules/cluster.js";
import { deletedMail, findMail } from "./modules/helpdesk.js";
import { historyView, traceView } from "./modules/history.js";
import { ownLogin } from "./modules/own_login.js";
import { queue } from "./modules/queue.js";
import { watchServer } from "./modules/server.js";
import { withCode } from "./modules/two_factor.js";
import { $, asOf, button, forgetPlaces, h, heading, notify, onSubmit, problem, select, views }
  from "./modules/ui.js";
import { quotas, sessions, users } from "./modules/users.js";
import { sentence } from "./modules/words.js";

// A view that neither follows the cluster nor dates its own results.
const dated = (view) => async (argument) => [...await view(argument), asOf()];

const MENU = [
  { title: "Cluster", needsCluster: true, entries: [
    ["health", "Health", health], ["nodes", "Nodes", nodes],
    ["certificate", "Certificate", dated(certificate)],
    ["queue", "Queue", queue], ["migration", "Migration", migration]] },
  { title: "Accounts", entries: [
    ["users", "Users", dated(users)], ["aliases", "Aliases", dated(aliases)],
    ["groups", "Groups", dated(groups)], ["domains", "Domains", dated(domains)],
    ["quotas", "Quotas", dated(quotas)], ["sessions", "Sessions", dated(sessions)]] },
  { title: "Help desk", entries: [
    ["find", "Find mail", findMail], ["deleted", "Deleted mail", dated(deletedMail)],
    ["history", "History", historyView], ["trace", "Trace", traceView]] },
  { title: "Your account", entries: [["two-factor", "Two-factor login", ownLogin]] },
];

let turn = 0; // of the latest view; an earlier one may take longer to load

const menu = () => MENU.filter((part) => session.cluster || !part.needsCluster);

// ---- views ----

function decoded(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

async function showView() {
  const entries = menu().flatMap((part) => part.entries);
  const [name, argument = ""] = location.hash.slice(2).split("/");
  const [id, title, view] = entries.find(([one]) => one === name) ?? entries[0];
  const mine = ++turn;
  $("#view").ariaBusy = "true";
  const elements = await Promise.resolve(decoded(argument)).then(view)
    .catch((error) => [heading(title, null, button("Try again", showView)), problem(error)]);
  if (mine !== turn) return;
  for (const link of document.querySelectorAll("nav a"))
    link.ariaCurrent = link.hash === `#/${id}` ? "page" : null;
  document.title = `${title} · Murder`;
  $("#menu").ariaExpanded = "false";
  $("#view").replaceChildren(...elements.filter(Boolean));
  $("#view").ariaBusy = "false";
  if (!$("dialog")) $("#view h1").focus();
}

function domainChoice() {
  if (session.cluster) return null;
  if (session.domains.length === 1) return h("small", {}, session.domain);
  const choice = select("domain", "Domain",
    session.domains.map((name) => [name, name]), session.domain);
  choice.addEventListener("change", ({ target }) => {
    session.choose(target.value);
    forgetPlaces();
    history.replaceState(null, "", location.hash.split("/", 2).join("/") || "#");
    showView();
  });
  return choice;
}

// ---- the server ----

// From another machine, the status page takes a login only with TLS.
function statusPageLink(listeners) {
  const isLocal = /^(localhost|127\.[\d.]+|\[::1\])$/.test(location.hostname);
  const found = (isLocal && listeners.find(({ tls }) => !tls)) || listeners.find(({ tls }) => tls);
  if (!found) return null;
  return h("a", { href: `${found.tls ? "https" : "http"}://${location.hostname}:${found.port}/` },
    "status page");
}

function outageOf(state) {
  if (!state) return ["The server does not answer, so this page may be out of date. " +
    "Try another node."];
  if (!state.no_majority) return [];
  return ["This node cannot reach a majority of the cluster, so logins and this page do not " +
    "work here. The ", statusPageLink(state.status_pages) ?? "status page (listen.monitor)",
  " and ", h("code", {}, "murderctl status"), " say what to do. Use them on the node itself."];
}

// Screen readers announce each change, so an equal text stays.
function showOutage(state) {
  const drawn = h("p", {}, outageOf(state));
  if (drawn.textContent !== $("#outage").textContent)
    $("#outage").replaceChildren(...drawn.childNodes);
}

// ---- logging in and out ----

async function enter() {
  await session.describe();
  $("nav").replaceChildren(...menu().flatMap(({ title, entries }) => [
    h("h2", {}, title),
    h("ul", {}, entries.map(([id, name]) =>
      h("li", {}, h("a", { href: `#/${id}` }, name)))),
  ]));
  $("#who").replaceChildren(
    h("div", {}, h("bdi", {}, session.user), domainChoice()),
    button("Log out", logOut));
  $("#welcome").hidden = true;
  $("#app").hidden = false;
  await showView();
}

// Nothing of the administrator's stays in the document.
function leave(why = "") {
  turn++;
  session.forget();
  forgetPlaces();
  for (const part of ["#view", "nav", "#who"]) $(part).replaceChildren();
  for (const dialog of document.querySelectorAll("dialog")) dialog.remove();
  notify("");
  document.title = "Murder administration";
  $("#app").hidden = true;
  $("#welcome").hidden = false;
  $("#welcome [role=alert]").textContent = sentence(why);
  $("#welcome [name=user]").focus();
}

async function logOut() {
  session.choose(undefined); // the domain may no longer be the user's
  leave(await api("DELETE", "/login").then(() => "", () =>
    "this tab has forgotten the login, but the server has not confirmed its end"));
}

onSubmit($("#welcome form"), async (values, form) => {
  const open = (code) => session.open(values.user.trim(), values.password, code);
  const opened = await withCode(form, open).catch((error) => {
    if (!form.elements.code) form.elements.password.value = "";
    throw error;
  });
  if (!opened) return;
  form.elements.password.value = "";
  await enter();
});

$("#menu").addEventListener("click", ({ target }) => {
  target.ariaExpanded = String(target.ariaExpanded !== "true");
});
// A link opens a view at its start. Back returns to where it was left.
addEventListener("click", ({ target }) => {
  const hash = target.closest("a")?.hash;
  if (hash) forgetPlaces(hash);
}, { capture: true });
$("nav").addEventListener("click", ({ target }) => {
  if (target.hash === location.hash) showView();
});
addEventListener("hashchange", () => session.user && showView());
views.reload = () => session.user && showView();
session.onEnd = () => leave("your login has ended; log in again");

dropStrayClicks();
watchServer("/admin/state", {}, showOutage);

if (session.resume()) enter().catch((error) => leave(error.message));
else leave();
