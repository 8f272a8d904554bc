/**
 * Fails a function whose pending work changes its result after it has returned. The server waits while there is such work, and the garbage collector
 * can't free the result. The second condition spares a function that only keeps a pool, or the timeout of a `Promise.race`.
 */
import { createHash } from 'node:crypto';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { Refusal } from './failures.mjs';
import { awaitWork, giveUpWork, hasPendingWork } from './pending-work.mjs';
import { reportGivenUp } from './shutdown.mjs';

const ADVICE = 'await all of it, for example with Promise.all(items.map(…)) instead of items.forEach(async …)';

let collectGarbage;

/**
 * @param held an array whose only item is the result. It is emptied, so the caller must have no other reference to the result.
 */
export async function awaitLateRows(held, waitMsMax) {
  if (!hasPendingWork()) return;
  const watch = new Watch(held);
  const isNeedless = () => watch.assertUnchanged() || !watch.isReachable();
  const { left, isCertain } = await awaitWork({ waitMsMax, timersMsMax: waitMsMax, isNeedless });
  watch.assertUnchanged();
  if (isCertain)
    throw new Refusal(
      `the function has returned, but ${waitMsMax / 1_000} s later ${left.join(', ')} is pending; ${ADVICE}`,
      'ProgramFailed',
    );
  if (left.length > 0) giveUpWork();
  reportGivenUp(left);
}

class Watch {
  /** The arrays and objects of the result that other code may refer to. */
  #parts;
  #references;
  #hashes;

  constructor(held) {
    const parts = new Set(held.splice(0));
    for (const part of parts) for (const value of valuesOf(part)) if (isWatched(value)) parts.add(value);
    this.#parts = [...parts];
    this.#references = this.#parts.map((part) => new WeakRef(part));
    this.#hashes = this.#parts.map(hashOf);
  }

  assertUnchanged() {
    if (this.#parts.some((part, i) => part && hashOf(part) !== this.#hashes[i]))
      throw new Refusal(`the function returned while its own work was pending, which then changed its rows; ${ADVICE}`, 'ProgramFailed');
  }

  /** The parts are held between the collections, so that no change is lost with them. */
  isReachable() {
    if (!collectGarbage) {
      setFlagsFromString('--expose-gc');
      collectGarbage = runInNewContext('gc');
    }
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
