// The end of a login clears the page, so a warning comes first. It is shown in
// the element #ending, and in each open dialog, as that hides the page.

const WARNING_MS = 5 * 60 * 1000;
const LOOK_MS = 1000; // one long timer would be late after the device has slept

let timer = 0;

function show(words) {
  for (const dialog of document.querySelectorAll("dialog[open]")) {
    if (words && !dialog.querySelector(".ending")) {
      dialog.prepend(Object.assign(document.createElement("p"),
        { className: "ending", role: "alert" }));
    }
  }
  for (const line of document.querySelectorAll("#ending, .ending")) {
    if (line.textContent !== words) line.textContent = words;
  }
}

// Calls `onEnd` at that time of the browser's clock. Without arguments it only
// stops the previous watch.
export function watchEnd(ends_ms, onEnd) {
  clearInterval(timer);
  show("");
  if (!ends_ms) return;
  const at = new Date(ends_ms).toLocaleTimeString([], { timeStyle: "short" });
  timer = setInterval(() => {
    const left = ends_ms - Date.now();
    if (left <= 0) onEnd();
    else if (left <= WARNING_MS) {
      show(`Your session ends at ${at}. Before then, save your changes, and copy any ` +
        "password or code that is shown.");
    }
  }, LOOK_MS);
}
