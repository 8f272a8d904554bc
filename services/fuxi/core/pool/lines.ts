/**
 * FuxiMaster's priority queues ("lines") of requesters: TaskMasters that wait for containers. Each quota group has one line per shape (container size
 * and allowed nodes), so that only the head of each line must be checked: if it doesn't fit, no request in that line does. A `load` is the resources
 * of one container. `turn` is a counter that records when a requester or group last got a container.
 */
import { compareGroups, type Group, type Load } from './groups.ts';
import type { NodeConstraints, Shape } from './shapes.ts';
import type { Pool, Requester } from './state.ts';

export interface Line {
  readonly group: Group;
  readonly shape: Shape;
  readonly load: Load;
  /** Sorted by scheduling order, the next request first. */
  readonly requesters: Requester[];
}

export const missingContainersOf = (requester: Requester): number => Math.max(0, requester.want - requester.containers.size);

/** The smallest number of containers that a request can be granted: one, or all missing ones for a gang (whose instances start together). */
export const grantSizeOf = (requester: Requester): number => (requester.gang ? missingContainersOf(requester) : 1);

/** Whether the request's next grant is within the guaranteed minimum of its quota group or of an ancestor (`path` lists them all). */
export const isWithinMinimum = (requester: Requester): boolean =>
  requester.group.path.some((group) => group.guarantees(requester.load, grantSizeOf(requester)));

/** The request with precedence, if any, for which this request's group or an ancestor reserves what is left of its maximum quota. */
export const savedFor = (requester: Requester): Requester | undefined =>
  requester.group.path.find(({ savesFor }) => savesFor && savesFor !== requester && compareRequesters(savesFor, requester) < 0)?.savesFor;

export const constraintsOf = ({ labels, group }: Requester): NodeConstraints => ({ labels, reserving: group.reserving });

/** Adds the request to its line or removes it. Call after each change to what the request wants or holds. */
export function updateLine(pool: Pool, requester: Requester): void {
  const waits = missingContainersOf(requester) > 0;
  if (waits && !requester.line) enterLine(pool, requester);
  else if (!waits) leaveLine(requester);
}

function enterLine(pool: Pool, requester: Requester): void {
  const { group, resources, load } = requester;
  const shape = pool.shapes.find(resources, constraintsOf(requester), pool.nodes.values());
  let line = group.lines.get(shape);
  if (!line) {
    line = { group, shape, load, requesters: [] };
    group.lines.set(shape, line);
    shape.lines++;
  }
  insert(line.requesters, requester);
  requester.line = line;
}

function insert(requesters: Requester[], requester: Requester): void {
  let [from, to] = [0, requesters.length];
  while (from < to) {
    const middle = (from + to) >> 1;
    if (compareInGroup(requesters[middle]!, requester) < 0) from = middle + 1;
    else to = middle;
  }
  requesters.splice(from, 0, requester);
}

const remove = (requesters: Requester[], requester: Requester): void => void requesters.splice(requesters.indexOf(requester), 1);

/** Removes the request from its line. Call before changing any field that the sort order depends on. */
export function leaveLine(requester: Requester): void {
  const { line } = requester;
  if (!line) return;
  remove(line.requesters, requester);
  requester.line = undefined;
  if (line.requesters.length > 0) return;
  line.group.lines.delete(line.shape);
  line.shape.lines--;
}

/** Call when a request got a container. Moves it behind the other tasks of its job (round robin). */
export function endTurn(pool: Pool, requester: Requester): void {
  const { line } = requester;
  if (line) remove(line.requesters, requester);
  requester.turn = ++pool.turn;
  for (const group of requester.group.path) group.turn = pool.turn;
  if (line) insert(line.requesters, requester);
}

/** Higher priority goes first, then the older job, so that jobs finish one by one instead of all at the end. The tasks of one job take turns. */
const compareInGroup = (a: Requester, b: Requester): number =>
  b.priority - a.priority || a.jobStartedAtMs - b.jobStartedAtMs || a.turn - b.turn;

/** Negative if `a` is served before `b`. */
export const compareRequesters = (a: Requester, b: Requester): number => compareGroups(a.group, b.group) || compareInGroup(a, b);

export function* allLines(pool: Pool): Generator<Line> {
  for (const group of pool.groups.groups) yield* group.lines.values();
}

/** All waiting requests, the next one first. */
export function waitingRequesters(pool: Pool): Requester[] {
  return [...allLines(pool)].flatMap(({ requesters }) => requesters).sort(compareRequesters);
}
