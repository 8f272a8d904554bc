/**
 * Finds the rows that a call has lost by returning a copy, such as `rows.map(…)`, while its own work was pending. That work later adds a row to an
 * array that was at least as long as the result, and nothing keeps the array. A cache or a log is kept.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { allArrays, collectGarbage } from './observe.mjs';
import { awaitWork, mayProjectBeWaiting } from './pending-work.mjs';

const GRACE_MS = 10_000;

/** A function whose background work has lost nothing once is not delayed again. */
let isTrusted = false;

export async function hasLostRows(rowCount, waitMsMax) {
  if (isTrusted) return false;
  // The time limit may be that of the whole attempt, and the wait for replies can take half of it.
  const grown = await grownArrays(rowCount, Math.min(GRACE_MS, waitMsMax / 4));
  await nextTurn(); // A new weak reference keeps its array in memory until then.
  collectGarbage();
  isTrusted = grown.every((reference) => reference.deref());
  return !isTrusted;
}

async function grownArrays(lengthMin, waitMsMax) {
  const sources = allArrays().filter(({ length }) => length >= lengthMin);
  const lengths = sources.map(({ length }) => length);
  await awaitWork(() => (mayProjectBeWaiting() ? [{ untilMs: Infinity }] : []), { waitMsMax, collect: () => false });
  return sources.splice(0).flatMap((array, i) => (isRow(array[lengths[i]]) ? new WeakRef(array) : []));
}

/** The entries in the queues of Node and of libraries have a callback. */
const isRow = (value) => value?.constructor === Object && Object.values(value).every((each) => typeof each !== 'function');
