/**
 * An index for FuxiMaster's scheduler. A *shape* is a class of container requests with the same resources and node constraints, which therefore fit
 * on the same nodes. Each shape lists the nodes with free capacity for it, so a decision need not check the whole cluster.
 */
import type { Resources } from '../../contract.ts';
import { LEVEL_LABEL } from '../../labels-contract.ts';
import { countFitting } from './resources.ts';
import type { NodeAllocations } from './state.ts';

export type Labels = Readonly<Record<string, string>>;

export interface NodeConstraints {
  readonly labels: Labels;
  /** Quota groups whose reserved nodes the request can use. */
  readonly nodeReservations: readonly string[];
}

/** How many nodes are indexed for new shapes per scheduling decision, about a millisecond's work. An incomplete shape uses the nodes indexed so far. */
const NODES_INDEXED_MAX = 1_000;
/** Unused shapes are cached up to this number, because the next job often has the same shape. */
const SHAPES_KEPT_MAX = 200;

/** An unordered set of nodes with O(1) insertion and removal. */
class NodeList {
  readonly nodes: NodeAllocations[] = [];
  /** The position of each node in the list, by the node's slot (a small index that is unique among the current nodes). */
  readonly #positions: number[] = [];

  add(node: NodeAllocations): void {
    this.#positions[node.slot] = this.nodes.push(node) - 1;
  }

  remove({ slot }: NodeAllocations): void {
    const position = this.#positions[slot]!;
    const last = this.nodes.pop()!;
    if (position === this.nodes.length) return;
    this.nodes[position] = last;
    this.#positions[last.slot] = position;
  }
}

export class Shape {
  readonly resources: Resources;
  readonly access: NodeConstraints;
  readonly #withRoom = new NodeList();
  readonly #large = new NodeList();
  /** Number of containers of this shape that fit in the free capacity of all nodes. */
  freeCount = 0;
  /** Number of containers that would fit if all nodes were idle. */
  idleCount = 0;
  /** Number of request queues that use this shape. A shape without any may be evicted. */
  queueCount = 0;
  /** Number of containers that fit on each node, by the node's slot. */
  readonly #freeCountOn: number[] = [];
  readonly #idleCountOn: number[] = [];

  constructor(resources: Resources, access: NodeConstraints) {
    this.resources = resources;
    this.access = access;
  }

  /** Nodes with free capacity for at least one container. */
  get nodes(): readonly NodeAllocations[] {
    return this.#withRoom.nodes;
  }

  /** Nodes that are large enough for a container when idle. */
  get largeNodes(): readonly NodeAllocations[] {
    return this.#large.nodes;
  }

  fitsOn(node: NodeAllocations): boolean {
    if (node.isGone) return false;
    if (this.#freeCountOn[node.slot] === undefined) this.refreshCapacity(node);
    return this.#freeCountOn[node.slot]! > 0;
  }

  /** Updates the index after a node's free resources have changed. */
  refresh(node: NodeAllocations): void {
    const before = this.#freeCountOn[node.slot] ?? 0;
    const isUsable = (this.#idleCountOn[node.slot] ?? 0) > 0 && isOpen(node);
    const count = isUsable ? countFitting(this.resources, node.free) : 0;
    this.#freeCountOn[node.slot] = count;
    if (count === before) return;
    this.freeCount += count - before;
    if (before === 0) this.#withRoom.add(node);
    else if (count === 0) this.#withRoom.remove(node);
  }

  /** Updates the index after a node was added or removed, or its capacity has changed. */
  refreshCapacity(node: NodeAllocations): void {
    const usable = !node.isGone && !node.leaving && nodeAllows(node, this.access);
    const before = this.#idleCountOn[node.slot] ?? 0;
    const count = usable ? countFitting(this.resources, node.capacity) : 0;
    this.idleCount += count - before;
    this.#idleCountOn[node.slot] = count;
    if (before === 0 && count > 0) this.#large.add(node);
    else if (before > 0 && count === 0) this.#large.remove(node);
    this.refresh(node);
  }
}

/** Whether the node accepts new containers at all. */
export const isSchedulable = ({ isGone, leaving, problem }: NodeAllocations): boolean => !isGone && !leaving && problem === undefined;
/** Whether the node accepts new containers from any request, and is not being kept free for one particular request. */
const isOpen = (node: NodeAllocations): boolean => isSchedulable(node) && node.keptFor === undefined;

export function hasLabels(labels: Labels, wanted: Labels): boolean {
  for (const name in wanted) {
    const isMet = name === LEVEL_LABEL ? Number(labels[name]) >= Number(wanted[name]) : labels[name] === wanted[name];
    if (!isMet) return false;
  }
  return true;
}

/** Whether the node's labels and reservations allow the request. */
export function nodeAllows({ labels = {}, reservedFor }: NodeAllocations, access: NodeConstraints): boolean {
  return (
    hasLabels(labels, access.labels) && (reservedFor.length === 0 || reservedFor.some((owner) => access.nodeReservations.includes(owner)))
  );
}

export class Shapes {
  readonly #shapes = new Map<string, Shape>();
  /** For each new shape, the nodes that it has not indexed yet. */
  readonly #unindexed = new Map<Shape, Iterator<NodeAllocations>>();

  /** Returns the shape for a request, creating it if needed. `nodes` iterates over all nodes, for indexing a new shape. */
  find(resources: Resources, { labels, nodeReservations }: NodeConstraints, nodes: Iterator<NodeAllocations>): Shape {
    const { cpu, memoryMiB, virtual } = resources;
    const key = JSON.stringify([cpu, memoryMiB, sorted(virtual), sorted(labels), nodeReservations]);
    const known = this.#shapes.get(key);
    if (known) return known;
    if (this.#shapes.size >= SHAPES_KEPT_MAX) this.#forgetUnused();
    const shape = new Shape(resources, { labels, nodeReservations });
    this.#shapes.set(key, shape);
    this.#unindexed.set(shape, nodes);
    return shape;
  }

  /** Indexes the next nodes for new shapes. @returns whether nodes remain */
  readNodes(): boolean {
    let read = 0;
    for (const [shape, nodes] of this.#unindexed)
      for (;;) {
        if (read === NODES_INDEXED_MAX) return true;
        const { done, value } = nodes.next();
        if (done) break;
        shape.refreshCapacity(value);
        read++;
      }
    this.#unindexed.clear();
    return false;
  }

  refresh(node: NodeAllocations): void {
    for (const shape of this.#shapes.values()) shape.refresh(node);
  }

  refreshCapacity(node: NodeAllocations): void {
    for (const shape of this.#shapes.values()) shape.refreshCapacity(node);
  }

  #forgetUnused(): void {
    for (const [key, shape] of this.#shapes) {
      if (shape.queueCount > 0) continue;
      this.#shapes.delete(key);
      this.#unindexed.delete(shape);
    }
  }
}

const sorted = (values: Readonly<Record<string, unknown>>): [string, unknown][] =>
  Object.entries(values).sort(([a], [b]) => (a < b ? -1 : 1));
