/* Refreshes the cluster page, or a roll-out, every few seconds. Without this script the page is
   reloaded by hand. */
"use strict";

const SECONDS = 3;
const live = document.getElementById("raft-live");
const state = document.getElementById("raft-live-state");
const pause = document.getElementById("raft-live-pause");
const announcement = document.getElementById("raft-live-announcement");
const loadedVersion = versionOf(live);
let shownVersion = loadedVersion;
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

function versionOf(part) {
  return part.querySelector("[data-raft-version]")?.dataset.raftVersion;
}

/* The rest of the page is out of date too once the version is another. If a reload would lose
   input, only the parts without input are replaced. */
async function renewRestOfPage() {
  const version = versionOf(live);
  if (version === loadedVersion || isSaving) return;
  if (live.hasAttribute("data-raft-reloads") && isAllSaved()) {
    isPaused = true; // or the next refresh would restart a slow reload
    window.location.reload();
  } else if (version !== shownVersion) {
    const page = await load(window.location.pathname + window.location.search);
    for (const part of document.querySelectorAll("[data-raft-renews]")) {
      part.replaceChildren(...(page.querySelector(`#${part.id}`)?.childNodes ?? []));
    }
    shownVersion = version;
  }
}

/* Nobody should stop a machine because of an answer that cannot be renewed. */
function markAsOld() {
  live.classList.add("raft-old");
  live.querySelectorAll("[data-raft-advice]").forEach((advice) => { advice.textContent = "–"; });
  showState("raftLost");
  if (announcement.textContent !== state.textContent) announcement.textContent = state.textContent;
}

/* Keeps the focus, the open sections and the scroll positions. */
function replaceContent(fresh) {
  const before = headline();
  const focused = document.activeElement && live.contains(document.activeElement) ? document.activeElement.id : "";
  const scrolled = Array.from(live.querySelectorAll("[tabindex][id]")).map((pane) => [pane.id, pane.scrollTop, pane.scrollLeft]);
  const open = Array.from(live.querySelectorAll("details[open]"), (details) => details.id);
  const wasOld = live.classList.contains("raft-old");
  live.classList.remove("raft-old");
  live.replaceChildren(...fresh.childNodes);
  open.forEach((id) => { document.getElementById(id).open = true; });
  scrolled.forEach(([id, top, left]) => {
    const found = document.getElementById(id);
    if (found) found.scrollTo(left, top);
  });
  const again = focused && document.getElementById(focused);
  if (again) again.focus({ preventScroll: true });
  if (wasOld || headline() !== before) announcement.textContent = headline();
}

async function load(url) {
  const response = await fetch(url, { cache: "no-store", signal: AbortSignal.timeout(10000) });
  if (response.redirected && isAllSaved()) window.location.assign(window.location.pathname + window.location.search); // to the login
  if (!response.ok || response.redirected) throw new Error(String(response.status));
  return new DOMParser().parseFromString(await response.text(), "text/html").body;
}

async function refresh() {
  if (isPaused || isLoading || document.hidden) return;
  isLoading = true;
  try {
    const fresh = await load(live.dataset.raftLive);
    if (!isPaused) {
      replaceContent(fresh);
      showState("raftFresh");
      await renewRestOfPage();
    }
  } catch {
    markAsOld();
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
document.addEventListener("visibilitychange", refresh);

pause.hidden = false;
showState("raftFresh");
setInterval(refresh, SECONDS * 1000);
