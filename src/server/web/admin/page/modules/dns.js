// The DNS records of a domain, their check, and the rotation of its DKIM key.

import { api, get, path } from "./api.js";
import { ask, badge, button, card, checkbox, copyable, done, empty, h, hint, problem, prose,
  shortfallNote, table, twoLines } from "./ui.js";

const PURPOSES = { mx: "Incoming mail", spf: "SPF", dmarc: "DMARC", dkim: "DKIM key",
                   dkim_next: "Next DKIM key", dkim_old: "Old DKIM key", clients: "Mail programs" };
const STATES = { ok: ["OK", "good"], missing: ["Missing", "bad"], wrong: ["Wrong", "bad"],
                 unknown: ["Unknown", "warning"] };

const rotate = (domain, body) =>
  api("POST", path`/domains/${domain}/dkim/rotate`, { body, isSlow: true });

function askRotate(domain) {
  ask({ title: `Make a next DKIM key for ${domain}?`, verb: "Make key",
        work: async () => done("made the next key", await rotate(domain, { switch: false })) },
    hint("The present key signs until you have published the next one and switch to it."));
}

function askSwitch(domain) {
  ask({ title: `Sign the mail of ${domain} with the next key?`, verb: "Switch",
        work: async ({ force }) => done("switched to the next key",
          await rotate(domain, { switch: true, force: Boolean(force) })) },
    hint("Keep the old key's record while it is listed here."),
    checkbox("force", "Switch without any check, although mail may then fail DKIM", false));
}

function keyButton(domain, records) {
  const has = (purpose) => records.some((one) => one.purpose === purpose);
  if (has("dkim_next")) return button("Switch DKIM key", () => askSwitch(domain));
  return has("dkim") && button("Rotate DKIM key", () => askRotate(domain));
}

const zoneFile = (records) =>
  records.map(({ name, type, data }) => `${name} IN ${type} ${data}`).join("\n");

// The DNS may be slow, so the view does not wait for it.
export function dnsCard(domain) {
  const title = "DNS records";
  const waiting = Object.assign(card(title, null, empty("Checking…")), { ariaBusy: "true" });
  get(path`/domains/${domain}/dns`, { check: true }, true).then((answer) => card(title,
    keyButton(domain, answer.records), shortfallNote(answer),
    answer.records.length > 0 && [table([
      ["Record", (one) => twoLines(PURPOSES[one.purpose], `${one.name} ${one.type}`)],
      ["In the DNS", (one) => [badge(...STATES[one.state]),
                               one.problem && h("small", {}, prose(one.problem))]],
    ], answer.records), copyable(zoneFile(answer.records))],
    answer.note && hint(prose(answer.note))),
  (error) => card(title, null, problem(error))).then((checked) => {
    waiting.replaceChildren(...checked.childNodes);
    waiting.ariaBusy = null;
  });
  return waiting;
}
