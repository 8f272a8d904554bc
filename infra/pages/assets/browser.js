/** Loads the sections that are pending (`aria-busy`), and reloads those that are live. All markup comes from the server. */
import { drawGraphs } from './graph.js';
import { fetchInSession } from './session.js';

const INTERVAL_MS = 2000;
const LOADS_MAX = 3;
const FOCUSABLE = 'a, input, button, [tabindex]';

const loading = new Set();
/** By section: its markup, and when to load it again. */
const loaded = new WeakMap();
/** Sections that arrive move the target of the address, so it is kept in view until the person does something. */
let target = document.getElementById(location.hash.slice(1));

function loadDueSections() {
  for (const section of document.querySelectorAll('[data-src]')) {
    const isPending = section.ariaBusy === 'true';
    const isWanted = isPending || (!document.hidden && section.querySelector(':scope > [data-live]'));
    const isDue = performance.now() >= (loaded.get(section)?.dueMs ?? (isPending ? 0 : INTERVAL_MS));
    if (isWanted && isDue && !loading.has(section) && loading.size < LOADS_MAX) void load(section);
  }
}

async function load(section) {
  loading.add(section);
  const startMs = performance.now();
  let { markup } = loaded.get(section) ?? {};
  const answer = await fetchInSession(section.dataset.src).catch(() => undefined);
  document.getElementById('offline').hidden = answer !== undefined;
  if (answer !== undefined && answer !== markup && !isInUse(section)) {
    markup = answer;
    replace(section, markup);
  }
  // A slow section is asked less often.
  loaded.set(section, { markup, dueMs: performance.now() + Math.min(30_000, Math.max(INTERVAL_MS, 3 * (performance.now() - startMs))) });
  loading.delete(section);
  loadDueSections();
}

/** Replacing a section would lose what a person has selected, typed or is clicking there. */
function isInUse(section) {
  const selection = getSelection();
  const isEdited = [...section.querySelectorAll('input')].some((input) => input.value !== input.defaultValue);
  return isEdited || section.querySelector('button:active') || (!selection.isCollapsed && section.contains(selection.anchorNode));
}

/** Keeps the focus, the scroll positions, and what is unfolded. */
function replace(section, markup) {
  const focused = [...section.querySelectorAll(FOCUSABLE)].indexOf(document.activeElement);
  const before = new Map(
    [...section.querySelectorAll('.scroll')].map(({ ariaLabel, scrollLeft: left, scrollTop: top, scrollHeight, clientHeight }) => [
      ariaLabel,
      { left, top, isAtEnd: scrollHeight - top - clientHeight < 8 },
    ]),
  );
  const opened = [...section.querySelectorAll('details')].map(({ open }) => open);
  section.innerHTML = markup;
  for (const [i, details] of section.querySelectorAll('details').entries()) details.open = opened[i] ?? details.open;
  drawGraphs(section);
  section.ariaBusy = 'false';
  const element = section.querySelectorAll(FOCUSABLE)[focused];
  element?.focus({ preventScroll: true });
  if (element?.type === 'search') element.setSelectionRange(element.value.length, element.value.length);
  for (const box of section.querySelectorAll('.scroll')) {
    const { left = 0, top = (box.querySelector('.log mark')?.offsetTop ?? 0) - 60, isAtEnd = true } = before.get(box.ariaLabel) ?? {};
    box.scrollTo(left, 'follow' in box.dataset && isAtEnd ? box.scrollHeight : top);
  }
  target?.scrollIntoView();
  if (!document.querySelector('[aria-busy=true]')) target = null;
}

for (const event of ['wheel', 'pointerdown', 'keydown'])
  addEventListener(event, () => {
    target = null;
  });
setInterval(loadDueSections, 250);
loadDueSections();
