// The outgoing queue: of the whole cluster, and of one user.

import { api, get, path } from "./api.js";
import { askWithPreview, badge, button, danger, done, evenInPart, h, heading, hint, link, list,
  text, twoLines, views } from "./ui.js";
import { count, number, size, time } from "./words.js";

const KINDS = {
  redirect: "Forward", vacation: "Vacation reply", reject: "Rejection", notify: "Notification",
  bounce: "Bounce", invitation: "Invitation", submission: "Sent message", list: "List mail",
};

async function flush(route) {
  const answer = await evenInPart(api("POST", route));
  await done(`trying to send ${count(answer.total ?? 1, "message")}`, answer);
}

const askDelete = ({ id }) => askWithPreview({
  title: "Delete this unsent message?", verb: "Delete", route: path`/queue/messages/${id}`,
  after: (answer) => done("the message is deleted", answer),
});

const actions = (one) => (one.sending ? badge("Being sent", "info") : [
  !one.waits && button("Send now", () => flush(path`/queue/messages/${one.id}/flush`),
    { about: one.to }),
  danger("Delete", () => askDelete(one), one.to),
]);

function attempts(one) {
  if (one.waits) return twoLines("Waiting", one.error);
  return one.attempts > 0 ? twoLines(number(one.attempts), one.error) : "None yet";
}

// Reading a subject is audited, so each is requested only once.
async function queueList({ columns = [], remarks, ...options }) {
  const subjects = new Map();
  const drawn = new Map(); // where a subject goes when it arrives

  async function readSubjects(items) {
    const ids = items.map((one) => one.id).filter((id) => !subjects.has(id));
    if (ids.length === 0) return;
    ids.forEach((id) => subjects.set(id, "…"));
    const answer = await get("/queue/subjects", { id: ids.join() }).catch(() => ({ items: [] }));
    for (const id of ids) {
      const found = answer.items.find((one) => one.id === id);
      subjects.set(id, found ? found.subject || "(no subject)" : "(unknown subject)");
      drawn.get(id).textContent = subjects.get(id);
    }
  }

  function message(one) {
    const subject = text(subjects.get(one.id));
    if (!drawn.get(one.id)?.isConnected) drawn.set(one.id, subject);
    return [subject, one.from && h("small", {}, "from ", text(one.from)),
            one.only_copy && badge("Only copy", "warning")];
  }

  return list({
    ...options, none: "The queue is empty.",
    remarks(page) {
      readSubjects(page.items);
      return remarks?.(page);
    },
    columns: [
      ["To", (one) => twoLines(one.to, KINDS[one.kind] ?? one.kind)],
      ["Message", message],
      ["Queued", (one) => twoLines(time(one.queued_ms), size(one.bytes)), "tight"],
      ["Attempts", attempts],
      ...columns,
    ],
  });
}

export async function queue() {
  return [
    heading("Queue", "Forwarded mail, vacation replies and other mail that waits for the relay.",
      button("Refresh", views.reload), button("Send all now", () => flush("/queue/flush"))),
    await queueList({
      route: "/queue", follows: true,
      columns: [["User", (one) => one.user && link("users", one.user)], ["", actions, "actions"]],
      remarks: ({ total }) => total > 0 && hint(`The queue has ${count(total, "message")}.`),
    }),
  ];
}

// It is filled later, as a mail group that is down would delay the user's screen.
export function userQueue({ name, locked }) {
  const route = path`/users/${name}/queue`;
  const box = h("div", { hidden: true });
  const buttons = [
    !locked && button("Send now", () => flush(`${route}/flush`)),
    danger("Delete all", () => askWithPreview({
      title: `Delete the unsent mail of ${name}?`, verb: "Delete", route,
      after: (answer) => done(`removed ${count(answer.removed, "message")}`, answer),
    })),
  ];
  queueList({ title: "Unsent mail", route, buttons }).then((card) => {
    const { total, complete } = card.shown();
    box.append(card);
    box.hidden = total === 0 && complete !== false;
  }, () => {}); // the caller may not see this user's mail
  return box;
}
