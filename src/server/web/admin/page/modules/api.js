// Requests to the REST API, and the login that they use. Its token is kept for
// the tab, and is no cookie: another site cannot make the browser send it.

import { watchEnd } from "./ending.js";
import { request } from "./server.js";
import { plain } from "./words.js";

const STORAGE_KEY = "murder-admin";
// Their remedies need a shell anyway.
const CLUSTER_ROUTES =
  /^\/(status|nodes|join-tokens|placement|rebalance|certificate|queue|backends|migrations)\b/;

let login = null; // {token, ends_ms, domain}

function keep(value) {
  login = value;
  watchEnd(login?.ends_ms, () => session.onEnd());
  if (!login) return sessionStorage.removeItem(STORAGE_KEY);
  sessionStorage.setItem(STORAGE_KEY, JSON.stringify(login));
}

export const session = {
  user: null,
  cluster: false, // otherwise the user administers `domains`
  domains: [],
  onEnd: null,

  get domain() {
    return login?.domain;
  },

  async open(user, password, code) {
    const answer = await api("POST", "/login", { body: { user, password, code } });
    keep({ token: answer.token, ends_ms: Date.now() + answer.lifetime_ms });
  },

  // After a reload of the page. False: there is no login.
  resume() {
    const kept = JSON.parse(sessionStorage.getItem(STORAGE_KEY));
    keep(kept?.ends_ms > Date.now() ? kept : null);
    return Boolean(login);
  },

  async describe() {
    const before = login.domain;
    this.choose(undefined);
    Object.assign(this, await api("GET", "/login"));
    if (!this.cluster)
      this.choose(this.domains.includes(before) ? before : this.domains[0]);
  },

  choose(domain) {
    keep({ ...login, domain });
  },

  forget() {
    keep(null);
    Object.assign(this, { user: null, cluster: false, domains: [] });
  },
};

// path`/users/${name}` encodes the names. Browsers would resolve "." and "..".
export function path(parts, ...names) {
  if (names.some((name) => name === "." || name === ".."))
    throw new Error("a URL cannot hold this name; it needs a shell");
  return String.raw({ raw: parts }, ...names.map(encodeURIComponent));
}

// Leaves out the fields that are undefined or empty.
export const filled = (fields) => Object.fromEntries(
  Object.entries(fields).filter(([, value]) => (value ?? "") !== ""));

// Takes the advice for murderctl out of the texts of an answer.
function reword(answer) {
  for (const key of ["text", "warning", "shortfall", "note", "error"])
    if (typeof answer[key] === "string") answer[key] = plain(answer[key]);
  answer.not_restored &&= answer.not_restored.map(plain);
  for (const part of [answer.result, answer.failures, answer.objects].flat()) if (part) reword(part);
}

// Throws an Error with the API's text, its `status`, and any partial `result`.
// `isSlow` is as in server.js.
export async function api(method, route, { query = {}, body, isSlow } = {}) {
  const token = login?.token;
  const parameters = String(new URLSearchParams(filled(query)));
  const response = await request(`/api/v1${route}${parameters && "?"}${parameters}`, {
    method,
    body: body && JSON.stringify(body),
    headers: filled({
      "Authorization": token && `Bearer ${token}`,
      "Content-Type": body && "application/json",
      "Murder-Domain": login?.domain && encodeURIComponent(login.domain),
    }),
  }, isSlow);
  const answer = response?.json;
  if (answer && !CLUSTER_ROUTES.test(route)) reword(answer);
  if (token && token === login?.token && response?.status === 401) session.onEnd();
  if (token !== login?.token)
    throw Object.assign(new Error("your login has ended; log in again"), { status: 401 });
  if (response?.ok && answer) return answer;
  const isUnknown = method !== "GET" && !query.dry_run && token &&
    (!answer || response.status === 504);
  const text = (answer?.text ?? "the server does not answer") +
    (isUnknown ? "; check whether the change was made" : "");
  throw Object.assign(new Error(text),
    { status: response?.status, result: answer?.result });
}

export const get = (route, query, isSlow) => api("GET", route, { query, isSlow });
