/**
 * Fails a function whose pending work changes its result after it has returned. The server waits while there is such work, and the garbage collector
 * can't free the result. The second condition spares a function that only keeps a pool, or the timeout of a `Promise.race`.
 *
 * A copy such as `[...rows]` lacks the rows that come later, which may be intended. So it only gets a warning.
 */
import { createHash } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Refusal } from './failures.mjs';
import { collectGarbage } from './observe.mjs';
import { awaitWork, expectedCallbacks, giveUpWork, hasWork, isProjectWaiting, mayProjectBeWaiting, workOnRows } from './pending-work.mjs';
import { reportGivenUp } from './shutdown.mjs';

const ADVICE = 'await all of it, for example with Promise.all(items.map(…)) instead of items.forEach(async …)';
export const PENDING_WARNING = `the function returned while its own work was pending; if rows are missing, ${ADVICE}`;

const changedRows = () =>
  new Refusal(`the function returned while its own work was pending, which then changed its rows; ${ADVICE}`, 'ProgramFailed');

/** Watches the rows of one call. The caller must keep no other reference to them. */
export class LateRows {
  /** The array or row that the function has given last. */
  last;
  /** The function has returned one row, and no collection of them. */
  isOneRow = false;
  /** Weak references to the arrays that were given while work was pending, and their lengths then. */
  #arrays = new Set();
  #lengths = new WeakMap();

  /** A generator may reuse an array, but rows are lost if the array grows after it was last yielded. */
  async note(array) {
    const isKnown = this.#lengths.has(array);
    if (!isKnown && !isProjectWaiting()) return;
    this.#lengths.set(array, array.length);
    if (isKnown) return;
    this.#arrays.add(new WeakRef(array));
    await nextTurn(); // A new weak reference keeps its array in memory until then.
  }

  /** @returns warnings */
  async wait(waitMsMax) {
    if (this.#hasGrown()) throw changedRows();
    if (!hasWork(workOnRows)) return [];
    // The result may be a copy of the rows that this work changes.
    const isDoubtful = mayProjectBeWaiting() || expectedCallbacks().length > 0;
    const watch = this.#watch();
    const { left, isCertain } = await awaitWork((wait) => workOnRows({ ...wait, isCopy: watch.isCopy() }), {
      waitMsMax,
      collect: () => watch.assertUnchanged() || !watch.isReachable(),
    });
    watch.assertUnchanged();
    if (isCertain)
      throw new Refusal(
        `the function has returned, but ${waitMsMax / 1_000} s later ${left.join(', ')} is pending; ${ADVICE}`,
        'ProgramFailed',
      );
    if (left.length > 0) giveUpWork(left);
    reportGivenUp(left);
    return isDoubtful || left.length > 0 ? [PENDING_WARNING] : [];
  }

  #hasGrown() {
    return this.#earlier().some((array) => array.length > this.#lengths.get(array));
  }

  #earlier() {
    return [...this.#arrays].map((reference) => reference.deref()).filter(Boolean);
  }

  #watch() {
    const results = [this.last, ...this.#earlier()].filter(Boolean);
    this.last = undefined;
    const isContainer = (result) => this.isOneRow || Array.isArray(result) || result instanceof Set;
    return new Watch(results, results.filter(isContainer));
  }
}

class Watch {
  /** The arrays and objects of the result that other code may refer to. */
  #parts;
  #references;
  #hashes;
  /** Weak references to the parts through which a row can be added or removed. */
  #containers;

  constructor(results, containers) {
    this.#containers = containers.map((container) => new WeakRef(container));
    const parts = new Set(results);
    for (const part of parts) for (const value of valuesOf(part)) if (isWatched(value)) parts.add(value);
    this.#parts = [...parts];
    this.#references = this.#parts.map((part) => new WeakRef(part));
    this.#hashes = this.#parts.map(hashOf);
  }

  assertUnchanged() {
    if (this.#parts.some((part, i) => part && hashOf(part) !== this.#hashes[i])) throw changedRows();
  }

  /** Whether the last collection has freed all containers. */
  isCopy() {
    return this.#containers.every((reference) => !reference.deref());
  }

  /** The parts are held between the collections, so that no change is lost with them. */
  isReachable() {
    this.#parts = undefined;
    collectGarbage();
    this.#parts = this.#references.map((reference) => reference.deref());
    return this.#parts.some(Boolean);
  }
}

const isWatched = (value) => typeof value === 'object' && value !== null && !ArrayBuffer.isView(value);
const valuesOf = (part) => (part instanceof Map || part instanceof Set ? [...part.entries()].flat() : Object.values(part));

/** Covers the part's own values. The objects among them have their own hashes. */
function hashOf(part) {
  const texts = valuesOf(part).map((value) => (isWatched(value) || typeof value === 'function' ? '{}' : `${typeof value}${String(value)}`));
  return createHash('sha1').update(texts.join('\0')).digest('base64');
}
