/** Zooms and searches the graphs that have controls. What a person has chosen outlasts a reload of the section. */
const STEP = 1.3;
const [SCALE_MIN, SCALE_MAX] = [0.1, 1.5];
/** Below this, names can't be read, so a graph begins no smaller. */
const READABLE = 0.6;

/** By the label of the graph. */
const chosen = new Map();

function partsOf(controls) {
  const box = controls.nextElementSibling;
  const svg = box.querySelector('svg');
  const { width, height } = svg.viewBox.baseVal;
  const fit = Math.min(1, (box.clientWidth - 2) / width, (Number.parseFloat(getComputedStyle(box).maxHeight) - 2) / height);
  if (!chosen.has(box.ariaLabel)) chosen.set(box.ariaLabel, { scale: Math.max(READABLE, fit), search: '' });
  return { box, svg, width, height, fit, view: chosen.get(box.ariaLabel) };
}

/** @returns the nodes that match the search */
function draw(controls) {
  const { svg, width, height, view } = partsOf(controls);
  svg.setAttribute('width', width * view.scale);
  svg.setAttribute('height', height * view.scale);
  const input = controls.querySelector('input');
  input.value = input.defaultValue = view.search;
  const search = view.search.trim().toLowerCase();
  const found = [...svg.querySelectorAll('a')].filter((node) => {
    const matches = node.querySelector('title').textContent.toLowerCase().includes(search);
    node.classList.toggle('dimmed', !matches);
    return matches;
  });
  controls.querySelector('output').value = search && `${found.length} found`;
  return found;
}

export function drawGraphs(within) {
  for (const controls of within.querySelectorAll('.graph-controls')) draw(controls);
}

addEventListener('click', ({ target }) => {
  const controls = target.dataset?.zoom && target.closest('.graph-controls');
  if (!controls) return;
  const { box, fit, view } = partsOf(controls);
  const before = view.scale;
  const wanted = { in: before * STEP, out: before / STEP, fit }[target.dataset.zoom];
  view.scale = Math.min(SCALE_MAX, Math.max(Math.min(fit, SCALE_MIN), wanted));
  const [x, y] = [box.scrollLeft + box.clientWidth / 2, box.scrollTop + box.clientHeight / 2].map((at) => (at * view.scale) / before);
  draw(controls);
  box.scrollTo(x - box.clientWidth / 2, y - box.clientHeight / 2);
});

addEventListener('input', ({ target }) => {
  const controls = target.closest('.graph-controls');
  if (!controls) return;
  partsOf(controls).view.search = target.value;
  const [first] = draw(controls);
  if (target.value) first?.scrollIntoView({ block: 'nearest', inline: 'nearest' });
});

drawGraphs(document);
