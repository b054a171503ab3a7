/* Refreshes the cluster page, or a roll-out, every few seconds. Without this script the page is
   reloaded by hand. */
"use strict";

const SECONDS = 3;
const live = document.getElementById("raft-live");
const state = document.getElementById("raft-live-state");
const pause = document.getElementById("raft-live-pause");
const announcement = document.getElementById("raft-live-announcement");
let isPaused = false;
let isLoading = false;
let isSaving = false;

function showState(word) {
  state.textContent = state.dataset[word];
  state.classList.toggle("raft-lost", word === "raftLost");
}

function headline() {
  const found = document.getElementById("raft-headline");
  return found ? found.lastChild.textContent.trim() : ""; // without its mark
}

function isAllSaved() {
  if (isSaving) return false; // loading another page now would discard the answer to the save
  // Each form with unsaved changes objects to this event.
  return window.dispatchEvent(new Event("beforeunload", { cancelable: true }));
}

/* The rest of the page is out of date too once the version is another. */
function mustReload(fresh) {
  const version = (part) => part.querySelector("[data-raft-version]")?.dataset.raftVersion;
  return live.hasAttribute("data-raft-reloads") && version(fresh) !== version(live) && isAllSaved();
}

/* Keeps the focus, the open sections and the scroll positions. */
function replaceContent(text) {
  const before = headline();
  const focused = document.activeElement && live.contains(document.activeElement) ? document.activeElement.id : "";
  const scrolled = Array.from(live.querySelectorAll("[tabindex][id]")).map((pane) => [pane.id, pane.scrollTop, pane.scrollLeft]);
  const open = Array.from(live.querySelectorAll("details[open]"), (details) => details.id);
  const fresh = new DOMParser().parseFromString(text, "text/html").body;
  if (mustReload(fresh)) window.location.reload();
  live.replaceChildren(...fresh.childNodes);
  open.forEach((id) => { document.getElementById(id).open = true; });
  scrolled.forEach(([id, top, left]) => {
    const found = document.getElementById(id);
    if (found) found.scrollTo(left, top);
  });
  const again = focused && document.getElementById(focused);
  if (again) again.focus({ preventScroll: true });
  if (headline() !== before) announcement.textContent = headline();
}

async function refresh() {
  if (isPaused || isLoading || document.hidden) return;
  isLoading = true;
  try {
    const response = await fetch(live.dataset.raftLive, { cache: "no-store", signal: AbortSignal.timeout(10000) });
    if (response.redirected && isAllSaved()) window.location.assign(window.location.pathname + window.location.search); // to the login
    if (!response.ok || response.redirected) throw new Error(String(response.status));
    const text = await response.text();
    if (!isPaused) {
      replaceContent(text);
      showState("raftFresh");
    }
  } catch {
    showState("raftLost");
  } finally {
    isLoading = false;
  }
}

pause.addEventListener("click", () => {
  isPaused = !isPaused;
  pause.setAttribute("aria-pressed", String(isPaused));
  showState(isPaused ? "raftPaused" : "raftFresh");
  refresh();
});

window.addEventListener("submit", (event) => {
  if (!event.defaultPrevented) isSaving = true;
});
window.addEventListener("pageshow", () => { isSaving = false; });

pause.hidden = false;
showState("raftFresh");
setInterval(refresh, SECONDS * 1000);
