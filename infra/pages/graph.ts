/** Draws a directed graph as SVG. Dagre computes the layout. */
import { Graph, layout, type Point } from '@dagrejs/dagre';
import { GenerationCache } from '../../services/base/generation-cache.ts';
import { quantity } from '../../services/base/units.ts';
import { type Html, html } from './html.ts';
import { hint, type State, SYMBOLS, scrolling, shorten } from './widgets.ts';

export interface GraphNode {
  name: string;
  /** The names of the nodes that have an edge to this one. */
  after: readonly string[];
  state?: State;
  lines: readonly string[];
  url: string | undefined;
  isCurrent?: boolean;
}

interface Layout {
  width: number;
  height: number;
  centres: Point[];
  edges: Point[][];
}

const [NODE_WIDTH, NODE_HEIGHT] = [192, 70];
const [NAME_LENGTH_MAX, LINE_LENGTH_MAX] = [21, 27];
/** More edges take seconds to lay out, and nobody could follow them. */
const EDGES_MAX = 300;
const NODES_WITHOUT_CONTROLS = 6;
const GAP = 14;
/** This many nodes fit the width of a page. */
const GRID_COLUMNS = 5;

/** A running job is drawn every few seconds, with the same shape. */
const layouts = new GenerationCache<Layout>(32);

export function drawGraph(label: string, nodes: readonly GraphNode[]): Html {
  const indexes = new Map(nodes.map(({ name }, i) => [name, i]));
  const sources = nodes.map(({ after }) => [...new Set(after)].flatMap((name) => indexes.get(name) ?? []));
  const { length } = sources.flat();
  if (length > EDGES_MAX) return hint(`The graph has ${quantity(length, 'edge')}, which are too many to draw.`);
  const key = JSON.stringify(sources);
  const found = layouts.get(key) ?? layOut(sources);
  layouts.set(key, found);
  const { width, height, centres, edges } = found;
  const drawing = scrolling(
    label,
    html`<svg class="graph" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}">
<marker id="arrow" markerWidth="6" markerHeight="6" refX="6" refY="3" orient="auto"><path d="M0 0L6 3L0 6z"/></marker>
${edges.map(drawEdge)}${nodes.map((node, i) => drawNode(node, centres[i]!))}</svg>`,
  );
  return html`${nodes.length > NODES_WITHOUT_CONTROLS && CONTROLS}${drawing}`;
}

/** `assets/graph.js` makes them work. */
const CONTROLS = html`<div class="row graph-controls"><input type="search" aria-label="Search the graph" placeholder="A name or a state">
<button data-zoom="out" aria-label="Zoom out">−</button><button data-zoom="in" aria-label="Zoom in">+</button><button data-zoom="fit">Show all</button><output class="hint"></output></div>`;

function layOut(sources: readonly number[][]): Layout {
  const graph = new Graph().setGraph({ rankdir: 'LR', nodesep: GAP, ranksep: 40, marginx: 4, marginy: 4 });
  const linked = new Set(sources.flatMap((all, to) => all.flatMap((from) => (from === to ? [] : [from, to]))));
  for (const i of sources.keys()) if (linked.has(i)) graph.setNode(`${i}`, { width: NODE_WIDTH, height: NODE_HEIGHT });
  for (const [to, all] of sources.entries()) for (const from of all) if (from !== to) graph.setEdge(`${from}`, `${to}`, {});
  layout(graph);
  const side = (node: string, sign: number): Point => ({ x: graph.node(node).x + (sign * NODE_WIDTH) / 2, y: graph.node(node).y });
  // Dagre gives a point at each end, in each gap between ranks, and in each rank that the edge passes.
  const passages = (points: Point[]): Point[] =>
    points.slice(1, -1).flatMap(({ x, y }, i) => (i % 2 === 0 ? [] : [-1, 1].map((sign) => ({ x: x + (sign * NODE_WIDTH) / 2, y }))));
  // Dagre would put the nodes without an edge into one tall column.
  const [top, alone] = [linked.size > 0 ? graph.graph().height + GAP : 4, [...sources.keys()].filter((i) => !linked.has(i))];
  const columns = Math.max(GRID_COLUMNS, Math.floor(Math.sqrt(alone.length)));
  const centres: Point[] = sources.map((_, i) => graph.node(`${i}`));
  for (const [at, i] of alone.entries())
    centres[i] = {
      x: 4 + NODE_WIDTH / 2 + (at % columns) * (NODE_WIDTH + GAP),
      y: top + NODE_HEIGHT / 2 + Math.floor(at / columns) * (NODE_HEIGHT + GAP),
    };
  return {
    width: Math.max(linked.size > 0 ? graph.graph().width : 0, ...alone.map((i) => centres[i]!.x + NODE_WIDTH / 2 + 4)),
    height: Math.max(top - GAP, ...alone.map((i) => centres[i]!.y + NODE_HEIGHT / 2 + 4)),
    centres,
    edges: graph.edges().map((edge: { v: string; w: string }) => [side(edge.v, 1), ...passages(graph.edge(edge).points), side(edge.w, -1)]),
  };
}

function drawEdge(points: Point[]): Html {
  const curves = points.slice(1).map(({ x, y }, i) => {
    const middle = (points[i]!.x + x) / 2;
    return `C${middle} ${points[i]!.y} ${middle - 8} ${y} ${x} ${y}`;
  });
  return html`<path class="edge" marker-end="url(#arrow)" d="M${points[0]!.x} ${points[0]!.y}${curves}"/>`;
}

function drawNode({ name, state, lines, url, isCurrent = false }: GraphNode, { x, y }: Point): Html {
  const [, head = name, partition] = /^([^/]+?) \((.*)\)$/s.exec(name) ?? [];
  // The end of a path tells more than its start.
  const shownName = head.length > NAME_LENGTH_MAX ? `…${head.slice(1 - NAME_LENGTH_MAX)}` : head;
  const texts = [`${state ? SYMBOLS[state] : ''} ${lines[0]}`.trim(), partition ?? lines[1] ?? ''].map((line) =>
    shorten(line, LINE_LENGTH_MAX),
  );
  return html`<a ${url && html`href="${url}"`} class="${state}" aria-current="${`${isCurrent}`}" transform="translate(${x - NODE_WIDTH / 2} ${y - NODE_HEIGHT / 2})">
<title>${[name, ...lines].join('\n')}</title><rect width="${NODE_WIDTH}" height="${NODE_HEIGHT}" rx="8"/>
<text class="name" x="12" y="22">${shownName}</text>${texts.map((text, i) => html`<text x="12" y="${41 + 17 * i}">${text}</text>`)}</a>`;
}
