// The elements that the views are made of. Data enters the document only as
// text nodes and properties, never as markup.

import { api, get, path, session } from "./api.js";
import { copyText } from "./clicks.js";
import { capital, count, folderName, number, outside, sentence, size, time } from "./words.js";

const PAGE_SIZE = 50;
const TYPING_MS = 250; // a pause in typing starts the search
const NOTICE_MS = 6000;
const POLL_MS = 3000;
const CURRENT_MS = 10000; // a live view drops what is older

export const views = { reload: null }; // admin.js draws the current view again

let noticeTimer = 0;

// ---- elements ----

export const $ = (selector) => document.querySelector(selector);

// Children may be nested arrays. False, null and undefined are left out.
export function h(tag, properties, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  element.append(...children.flat(Infinity).filter((one) => one || one === 0));
  return element;
}

// The server puts commands between backticks.
export const prose = (text) => sentence(text).split("`")
  .map((part, i) => (i % 2 ? h("code", {}, part) : part));

export const text = (value) => h("bdi", {}, value);
export const hint = (...children) => h("p", { className: "hint" }, children);
export const row = (...children) => h("div", { className: "row" }, children);
export const badge = (word, tone = "") => h("span", { className: `badge ${tone}` }, word);
export const note = (words, tone = "warning") =>
  h("p", { className: `note ${tone}` }, prose(words));
export const problem = (error) => h("p", { role: "alert" }, prose(error.message));
export const empty = (words) => h("p", { className: "empty" }, words);

export const link = (view, name, label = name) =>
  h("a", { href: `#/${view}/${encodeURIComponent(name)}` }, text(label));

export const twoLines = (first, second) =>
  h("div", {}, text(first), second && h("small", {}, text(second)));

export const heading = (title, about, ...buttons) =>
  h("div", { className: "row head" },
    h("div", {}, h("h1", { tabIndex: -1 }, text(title)), about && hint(about)),
    row(buttons));

export const card = (title, buttons, ...children) =>
  h("section", { className: "card" },
    title && h("div", { className: "row head" }, h("h2", {}, title), row(buttons)),
    children);

export const facts = (pairs) => h("dl", { className: "facts" },
  pairs.filter(Boolean).map(([name, value]) => [h("dt", {}, name), h("dd", {}, value)]));

// Each item is the children of one line.
export const lines = (items) => items.length > 0 &&
  h("ul", { className: "lines" }, items.map((item) => h("li", {}, item)));

// What a domain's administrator may only count: {"a description": how many}.
const outsiders = (counts = {}) => lines(Object.entries(counts).map(([words, value]) =>
  [outside(value), h("span", { className: "hint" }, words)]));

// Without `tone`, a full bar is bad.
export function usage(used, limit, format = size, tone = null) {
  if (used === null) return "Unknown";
  if (limit === null) return [format(used), h("span", { className: "hint" }, " · no limit")];
  const share = Math.min(used / (limit || 1), 1);
  const className = `bar ${tone ?? (share >= 1 ? "bad" : share >= 0.9 ? "warning" : "")}`;
  const bar = h("div", {});
  bar.style.width = `${100 * share}%`;
  return [`${format(used)} of ${format(limit)}`, h("div", { className }, bar)];
}

// A column is [title, cell, class]. `cell` makes the content from an item, and
// `adorn` may change the heading of a title.
export function table(columns, items, adorn = (element) => element) {
  const cell = (item) => ([title, make, className = ""], i) => {
    const content = h("div", {}, make(item));
    const element = h("td", { className }, content.hasChildNodes() && content);
    if (i > 0 && className !== "actions") element.dataset.label = title;
    return element;
  };
  return h("table", {},
    h("thead", {}, h("tr", {}, columns.map(([title, , className = ""]) =>
      adorn(h("th", { scope: "col", className }, title), title)))),
    h("tbody", {}, items.map((item) => h("tr", {}, columns.map(cell(item))))));
}

// ---- actions ----

// All but good news stays until the next action. So does a notice with an `offer`,
// which is a button.
export function notify(words, tone = "good", offer = null) {
  clearTimeout(noticeTimer);
  $("#notice").className = tone;
  $("#notice").replaceChildren(...(words ? prose(words) : []), ...(offer ? [offer] : []));
  if (words && tone === "good" && !offer) noticeTimer = setTimeout(notify, NOTICE_MS, "");
}

// The server says whether an answer is complete. No view works that out.
const shortfallOf = (answer) => answer?.complete === false && answer.shortfall;

export const shortfallNote = (answer) => shortfallOf(answer) && note(answer.shortfall);

// A change that was made in part is an error. For `done`, this makes it an answer.
export const evenInPart = (request) =>
  request.catch((error) => error.result ?? Promise.reject(error));

// Reports a change with what its `answer` lacks or warns of, and shows its effect.
export function done(words, answer, refresh = views.reload, offer = null) {
  const remarks = [shortfallOf(answer), answer?.warning].filter(Boolean);
  notify([words, ...remarks.map(capital)].join(". "), remarks.length ? "warning" : "good",
    offer);
  return refresh();
}

// `about` tells the buttons of a table apart for screen readers.
export function button(label, action, { className = "", about } = {}) {
  const element = h("button", { type: "button", className }, label);
  if (about) element.ariaLabel = `${label}: ${about}`;
  element.addEventListener("click", async () => {
    if (element.ariaBusy) return;
    element.ariaBusy = "true";
    notify("");
    try {
      await action();
    } catch (error) {
      if (error.status !== 401) notify(error.message, "bad");
    }
    element.ariaBusy = null;
  });
  return element;
}

export const primary = (label, action) => button(label, action, { className: "primary" });
export const danger = (label, action, about) =>
  button(label, action, { className: "danger", about });

// A text for a shell or a file.
export function copyable(words) {
  const block = h("pre", { tabIndex: 0 }, words);
  const outcome = h("span", { className: "hint", role: "status" });
  return [block, row(button("Copy", async () => {
    outcome.textContent = await copyText(block) ? "Copied." : "Copy the selected text.";
  }), outcome)];
}

// ---- forms ----

export const field = (name, label, { about, tag = "input", ...properties } = {}) =>
  h("label", {}, label,
    h(tag, { name, autocomplete: "off", autocapitalize: "none", spellcheck: false,
             ...properties }),
    about && h("small", {}, about));

// Each option is [value, label].
export const select = (name, label, options, chosen) =>
  h("label", {}, label, h("select", { name }, options.map(([value, words]) =>
    h("option", { value, selected: value === chosen }, words))));

// A select above a list. Only screen readers get its label.
export function filter(name, label, options) {
  const element = select(name, "", options);
  element.firstChild.ariaLabel = label;
  return element;
}

export const checkbox = (name, label, checked, value = "on") =>
  h("label", { className: "choice" },
    h("input", { type: "checkbox", name, value, checked }), label);

export const checkboxes = (name, label, options, chosen) =>
  h("fieldset", {}, h("legend", {}, label), options.map(([value, words]) =>
    checkbox(name, words, chosen.includes(value), value)));

export const checked = (form, name) => new FormData(form).getAll(name);

// The API names a field as "full_name". The form knows its label.
const withLabel = (form, words) => words.replace(/^"(\w+)"/, (quoted, name) => {
  const label = form.elements[name]?.labels?.[0]?.firstChild.textContent;
  return label ? `“${label.trim()}”` : quoted;
});

// The form's element with the role "alert" shows what `work` throws.
export function onSubmit(form, work) {
  form.addEventListener("submit", async (event) => {
    const alert = form.querySelector("[role=alert]");
    event.preventDefault();
    if (form.ariaBusy) return;
    form.ariaBusy = "true";
    alert.replaceChildren();
    try {
      await work(Object.fromEntries(new FormData(form)), form);
    } catch (error) {
      if (form.isConnected) alert.replaceChildren(...prose(withLabel(form, error.message)));
      else if (error.status !== 401) notify(error.message, "bad");
    }
    form.ariaBusy = null;
  });
  return form;
}

// A dialog that closes when `work` has succeeded, unless that returns false. Without
// `verb` it only informs. One that destroys starts on "Cancel", so that a second
// Enter does no harm.
export function ask({ title, verb, destroys, work, onClose }, ...content) {
  const cancel = h("button", { type: "button", autofocus: Boolean(destroys) },
    verb ? "Cancel" : "Close");
  const form = h("form", { method: "post" },
    h("h2", {}, text(title)), content, h("p", { role: "alert" }),
    h("div", { className: "row end" }, cancel,
      verb && h("button", { className: destroys ? "primary danger" : "primary" }, verb)));
  const dialog = h("dialog", { ariaLabel: title }, form);
  onSubmit(form, async (values) => {
    cancel.disabled = true; // the request cannot be taken back
    try {
      if (await work(values, form) === false) return;
    } finally {
      cancel.disabled = false;
    }
    dialog.close();
  });
  dialog.addEventListener("cancel", (event) => cancel.disabled && event.preventDefault());
  cancel.addEventListener("click", () => dialog.close());
  dialog.addEventListener("close", () => {
    dialog.remove();
    onClose?.();
    if (document.activeElement === document.body) $("#view h1")?.focus();
  });
  document.body.append(dialog);
  dialog.showModal();
}

// A question during the `work` of another dialog. Returns whether it got a yes.
export const confirmed = (title, verb, ...content) => new Promise((resolve) => {
  ask({ title, verb, destroys: true, work: () => resolve(true), onClose: () => resolve(false) },
    content);
});

// A name in an unknown domain creates that domain, and is often a typing error.
export async function confirmDomain(name) {
  const [, domain] = name.match(/@([^@]+)$/) ?? [];
  if (!session.cluster || !domain || (await get(path`/domains/${domain}/exists`)).exists)
    return true;
  return confirmed(`Is ${domain} spelled right?`, "Use this domain",
    h("p", {}, text(`${domain} has no mailbox or alias here yet, and is not among the domains.`)));
}

// Shows `remarks` and the dry run of a request, and sends the real one after a yes.
// With `takesPart`, `after` also gets the answer of a change that was made in part.
export async function askWithPreview({ title, verb, method = "DELETE", route, body, after,
                                       isSlow, remarks, takesPart }) {
  const preview = await api(method, route, { query: { dry_run: true }, body, isSlow });
  const objects = (preview.objects ?? []).map((one) => [
    text(one.title ? folderName(one) : one.name),
    h("span", { className: "hint" },
      one.messages === undefined ? one.text : count(one.messages, "message")),
  ]);
  const send = () => api(method, route, { body, isSlow });
  ask({ title, verb, destroys: method === "DELETE",
        work: async () => after(await (takesPart ? evenInPart(send()) : send())) },
    remarks, shortfallNote(preview),
    preview.actions.map((action) => h("p", {}, text(`This will ${action}.`))),
    lines(objects),
    preview.unlisted > 0 && hint(`And ${number(preview.unlisted)} more.`),
    outsiders(preview.outside_counts),
    preview.note && hint(prose(preview.note)),
    preview.final && note("this cannot be undone", "bad"));
}

// ---- lists ----

// Where each list was left, by the view's hash and the route: {values, order, cursors}.
const places = new Map();

// Without `hash`, in all views.
export function forgetPlaces(hash) {
  if (hash) places.delete(hash);
  else places.clear();
}

function placeOf(route) {
  if (!places.has(location.hash)) places.set(location.hash, new Map());
  const ofView = places.get(location.hash);
  if (!ofView.has(route)) ofView.set(route, { values: [], order: {}, cursors: [undefined] });
  return ofView.get(route);
}

const stateKey = (input) => (input.type === "checkbox" ? "checked" : "value");

// For `table`: the headings of `sorts` become buttons, which call `choose` with an order.
const sortable = (sorts, order, choose) => (element, title) => {
  const sort = sorts[title];
  if (!sort) return element;
  const isChosen = sort === order.sort;
  if (isChosen) element.ariaSort = order.reverse ? "descending" : "ascending";
  element.replaceChildren(button(title,
    () => choose({ sort, reverse: (isChosen && !order.reverse) || undefined })));
  return element;
};

// A card with a route's list, a page at a time. Its `load()` reads the page again,
// and `shown()` returns that page with the parameters that it was read with.
//   search   the label of the search field, if the route has one
//   filters  further controls; `query()` turns them into parameters
//   sorts    {"the title of a column": "its name in the parameter `sort`"}
//   order    the parameters `sort` and `reverse` until a column is chosen
//   remarks  makes elements from the answer, for above the table
//   follows  reads the page again every few seconds
//   isSlow   as in server.js
export async function list({ route, columns, none, title, buttons, search, typed = "",
                             filters = [], query = () => ({}), remarks = () => null,
                             sorts = {}, order: firstOrder = {}, follows = false,
                             isSlow = false }) {
  const place = placeOf(route);
  const cursors = [...place.cursors];
  const input = search &&
    h("input", { type: "search", placeholder: search, ariaLabel: search, value: typed });
  const content = h("div", { className: "stack" });
  const position = h("span", { className: "hint", role: "status" });
  const back = button("Previous", () => turnTo(cursors.slice(0, -1)));
  const forward = button("Next", () => turnTo([...cursors, next]));
  const pager = h("div", { className: "row end" }, position, back, forward);
  const controls = (input || filters.length > 0) && row(input, filters);
  const inputs = controls ? [...controls.querySelectorAll("input, select")] : [];
  let order = place.order.sort ? place.order : firstOrder;
  let next = null;
  let shown = null;
  let turn = 0;
  let timer = 0;

  async function load() {
    const mine = ++turn;
    const wanted = input?.value.trim();
    const values = inputs.map((one) => one[stateKey(one)]);
    const parameters =
      { limit: PAGE_SIZE, ...query(), ...order, search: wanted, after: cursors.at(-1) };
    const page = await get(route, parameters, isSlow);
    if (mine !== turn) return;
    if (page.items.length === 0 && !page.next && !shortfallOf(page) && cursors.length > 1) {
      cursors.pop();
      return load();
    }
    Object.assign(place, { values, order, cursors: [...cursors] });
    shown = { ...parameters, ...page };
    next = page.next ?? null;
    const drawn = h("div", {}, shortfallNote(page), remarks(page),
      page.items.length ? table(columns, page.items, sortable(sorts, order, sortBy))
        : !shortfallOf(page) && empty(wanted ? "Nothing matches the search." : none),
      page.truncated && !next && note(
        `only the first ${number(page.items.length)} are shown; narrow the search`),
    );
    if (follows) redraw(content, [...drawn.childNodes]);
    else content.replaceChildren(...drawn.childNodes);
    position.textContent = `Page ${cursors.length}`;
    back.disabled = cursors.length === 1;
    forward.disabled = next === null;
    pager.hidden = back.disabled && forward.disabled;
  }

  async function turnTo(wanted) {
    cursors.splice(0, Infinity, ...wanted);
    await load().catch((error) => {
      shown = { items: [] };
      content.replaceChildren(problem(error));
    });
  }

  async function sortBy(wanted) {
    order = wanted;
    await turnTo([undefined]);
    content.querySelector("[aria-sort] button")?.focus();
  }

  const reload = () => turnTo([...cursors]);
  place.values.forEach((value, i) => { inputs[i][stateKey(inputs[i])] = value; });
  if (controls) controls.addEventListener("input", () => {
    clearTimeout(timer);
    timer = setTimeout(turnTo, TYPING_MS, [undefined]);
  });
  await (follows ? reload() : load());
  if (follows) keepCurrent(content, reload);
  return Object.assign(card(title, buttons, controls, content, pager),
    { load: reload, shown: () => shown });
}

// ---- the age of what is shown ----

// For a view that is read once.
export const asOf = () => h("div", { className: "row end", id: "as-of" },
  hint(`As of ${time(Date.now())}`), button("Refresh", views.reload));

// Calls `update` every few seconds while `box` is in the document. Content that
// has grown old is dropped, as when a request hangs or the tab was hidden.
function keepCurrent(box, update) {
  let updated = Date.now();
  let isAsking = false;
  let isDropped = false;

  async function renew() {
    if (isAsking || document.hidden || box.querySelector("[aria-busy]")) return;
    isAsking = true;
    await update();
    [updated, isAsking, isDropped] = [Date.now(), false, false];
  }

  function tick() {
    if (!box.isConnected) {
      clearInterval(timer);
      document.removeEventListener("visibilitychange", tick);
      return;
    }
    const age = Date.now() - updated;
    if (age > CURRENT_MS && !isDropped) {
      isDropped = true;
      box.replaceChildren(h("p", { role: "alert" },
        `The data from ${time(updated)} is out of date. Waiting for the server.`));
    }
    if (age >= POLL_MS) renew();
  }

  const timer = setInterval(tick, POLL_MS / 3);
  document.addEventListener("visibilitychange", tick);
}

// Unchanged content stays, and the focus returns to the button with the same label.
function redraw(box, children) {
  const labelOf = (element) => element.ariaLabel ?? element.textContent;
  const drawn = h("div", { className: box.className }, children);
  const focus = box.contains(document.activeElement) && labelOf(document.activeElement);
  if (drawn.isEqualNode(box)) return;
  box.replaceChildren(...drawn.childNodes);
  [...box.querySelectorAll("button, a")].find((one) => labelOf(one) === focus)?.focus();
}

// Draws again every few seconds while it is in the document, also after a failure.
export async function live(draw) {
  const box = h("div", { className: "stack" }, await draw().catch(problem));
  keepCurrent(box, async () => redraw(box, await draw().catch(problem)));
  return box;
}
