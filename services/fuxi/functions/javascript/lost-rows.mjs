/**
 * Finds the rows that a call has lost by returning a copy, such as `rows.map(…)`, while its own work was pending. That work later adds a row to an
 * array that was at least as long as the result, and nothing keeps the array or sends the row. A cache is kept, and a buffer of events is sent.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { allArrays, collectGarbage, intercept } from './observe.mjs';
import { awaitWork, waitingPositions, workOnSources } from './pending-work.mjs';

/** Background work that has lost nothing once delays no further call. */
const trustedPositions = new Set();
/** All checks of a process share one time limit. */
let waitedMs = 0;

export async function hasLostRows(rowCount, waitMsMax) {
  const positions = waitingPositions();
  if (positions.every((position) => trustedPositions.has(position))) return false;
  const startMs = performance.now();
  // The time limit may be that of the whole attempt.
  const grown = await grownArrays(rowCount, waitMsMax / 2 - waitedMs);
  await nextTurn(); // A new weak reference keeps its array in memory until then.
  collectGarbage();
  if (grown.some((reference) => !reference.deref())) return true;
  waitedMs += performance.now() - startMs;
  for (const position of positions) trustedPositions.add(position);
  return false;
}

async function grownArrays(lengthMin, waitMsMax) {
  const sources = allArrays().filter(({ length }) => length >= lengthMin);
  const lengths = sources.map(({ length }) => length);
  const sent = await serializedDuring(() => awaitWork(workOnSources, { waitMsMax, collect: () => false }));
  const isUnsent = (value) => isPlainData(value) && !sent.has(value);
  return sources.splice(0).flatMap((array, i) => (isUnsent(array[lengths[i]]) ? new WeakRef(array) : []));
}

/** The objects that `JSON.stringify` has visited while `wait` ran. */
async function serializedDuring(wait) {
  const [{ stringify }, visited] = [JSON, new WeakSet()];
  intercept(JSON, 'stringify', (call, _, args) => {
    args[1] ??= (_key, value) => {
      if (Object(value) === value) visited.add(value);
      return value;
    };
    return call();
  });
  await wait();
  JSON.stringify = stringify;
  return visited;
}

/** The entries in the queues of Node and of libraries have a callback. */
const isPlainData = (value) => value?.constructor === Object && Object.values(value).every((each) => typeof each !== 'function');
