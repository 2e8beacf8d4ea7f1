// A click can put another button under the pointer: the next row's, or that of
// a dialog. A second click, which was meant for the first button, is dropped.

const SLACK_PX = 16; // a hand is never quite still
const REACTION_MS = 600; // to see that the page has changed

let aim = null; // {x, y, control} of the last click, until the pointer leaves it
let unsettled = -Infinity; // the time of the last click or change of the page

const isAtAim = ({ clientX, clientY }) =>
  aim && Math.hypot(clientX - aim.x, clientY - aim.y) <= SLACK_PX;

function judge(event) {
  if (event.detail === 0) return; // the keyboard
  const control = event.target.closest("button");
  if (control && isAtAim(event) && control !== aim.control &&
      event.timeStamp - unsettled < REACTION_MS) {
    event.preventDefault();
    event.stopPropagation();
  } else {
    aim = { x: event.clientX, y: event.clientY, control };
  }
  unsettled = performance.now();
}

// For a click on "Copy". False: the browser has refused, and the text is only selected.
export async function copyText(element) {
  getSelection().selectAllChildren(element);
  return await navigator.clipboard?.writeText(element.textContent)
    .then(() => true, () => false) ?? false;
}

export function dropStrayClicks() {
  addEventListener("click", judge, { capture: true });
  addEventListener("pointermove", (event) => { if (!isAtAim(event)) aim = null; });
  new MutationObserver(() => { unsettled = performance.now(); })
    .observe(document.body, { childList: true, subtree: true });
}
