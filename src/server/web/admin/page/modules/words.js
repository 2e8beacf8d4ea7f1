// Numbers, sizes and times as text, and back.

const UNITS = ["bytes", "KiB", "MiB", "GiB", "TiB", "PiB"];
const MINUTE_MS = 60 * 1000;
export const DAY_MS = 24 * 60 * MINUTE_MS;

export const number = (value) => value.toLocaleString("en");

export const count = (value, noun, plural = `${noun}s`) =>
  `${number(value)} ${value === 1 ? noun : plural}`;

export const outside = (value) => `${number(value)} outside your domain`;

export const folderName = ({ user, title }) => (user ? `${user}: ${title}` : title);

// The server names a shared folder like "example.org!news.v1^2", for "news/v1.2".
export const sharedTitle = (name) =>
  name.replace(/^.*!/, "").replaceAll(".", "/").replaceAll("^", ".");

export const sharedName = (title, domain) =>
  (domain ? `${domain}!` : "") + title.replaceAll(".", "^").replaceAll("/", ".");

export const capital = (text) => text.charAt(0).toUpperCase() + text.slice(1);

// A first word with other signs than letters is a name, and keeps its case.
export const sentence = (text) => text.trim()
  .replace(/^[a-z]+[ :,]/, capital).replace(/[^.?]$/, "$&.");

// The server writes "what has happened; what to do". This drops what needs a shell.
export const plain = (text) => text.split("; ")
  .filter((clause, i) => i === 0 || !/murderctl|murderd|(^|[ `])--[a-z]|`[a-z]+ [a-z]/.test(clause))
  .join("; ");

export function size(bytes) {
  const power = Math.min(Math.floor(Math.log2(bytes || 1) / 10), UNITS.length - 1);
  return `${Number((bytes / 1024 ** power).toFixed(1))} ${UNITS[power]}`;
}

export function duration(ms) {
  const [length, unit] = [[DAY_MS, "day"], [60 * MINUTE_MS, "hour"], [MINUTE_MS, "minute"]]
    .find(([one]) => ms >= 2 * one) ?? [1000, "second"];
  return count(Math.max(Math.floor(ms / length), 0), unit);
}

export const time = (ms) =>
  new Date(ms).toLocaleString([], { dateStyle: "medium", timeStyle: "short" });

// Names that were typed with commas, spaces or line breaks between them.
export const names = (text) => text.split(/[\s,]+/).filter(Boolean);

// "5 GB", "1.5G" or one of `words` as the API takes it; undefined for an empty text.
export function parseLimit(typed, hasUnit, words = ["none", "default"]) {
  const text = typed.trim().toLowerCase();
  const advice = words.includes("none") ? "; for no limit, write “none”" : "";
  if (!text) return undefined;
  if (words.includes(text)) return text;
  const [, amount, unit = ""] =
    text.match(hasUnit ? /^(\d+(?:\.\d+)?) *([kmgt])(?:i?b)?$/ : /^(\d+)$/) ?? [];
  if (!amount) throw new Error(`“${typed}” is not ` +
    (hasUnit ? "a size with a unit, such as 5 GB" : "a whole number, such as 1000"));
  const value = Math.round(amount * (unit ? 1024 ** ("kmgt".indexOf(unit) + 1) : 1));
  if (value < 1) throw new Error(`a limit must be more than 0${advice}`);
  if (value > Number.MAX_SAFE_INTEGER) throw new Error(`“${typed}” is too large${advice}`);
  return value;
}
