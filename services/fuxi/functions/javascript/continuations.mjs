/**
 * Tracks the code of a call that still waits for a promise, with `await` or `then`. V8 creates a child of that promise for each such *continuation*.
 * Those of the project are forgotten work. Those of a library may wait for ever, such as the loop that reads a pooled connection.
 */
import { executionAsyncResource } from 'node:async_hooks';
import { promiseHooks } from 'node:v8';
import { callersOf, isInProject } from './observe.mjs';

/** A stack trace takes microseconds, and a generator awaits several times for each row. The owner of further continuations in a turn is unknown. */
const TRACES_PER_TURN = 2_000;
const RECENT_MAX = 10_000;

/** `{ call, isOfProject, isUnknown }` by child promise. Most settle soon, and so never need a weak reference. */
const recent = new Map();
/** The same by weak reference, because a promise that nothing can settle is garbage. */
const older = new Map();
const references = new WeakMap();
const collected = new FinalizationRegistry((reference) => older.delete(reference));
/** The calls by the promises that they have returned. */
const returned = new WeakMap();
let traces = 0;
let currentCall;

/** @param callOf gives the call that the running code belongs to, if any. Its `waiting` counts the project's continuations */
export function trackContinuations(callOf) {
  currentCall = callOf;
  promiseHooks.createHook({ init, settled });
}

export function continuations() {
  weaken();
  for (const reference of older.keys()) if (!reference.deref()) older.delete(reference);
  return [...older.values()];
}

/** Sets the call's `waitingAtReturn`. A continuation that needs no I/O has ended before the server gets the result. */
export function watchReturn(call, result) {
  if (result instanceof Promise) returned.set(result, call);
  else if (typeof result?.then === 'function') return;
  call.waitingAtReturn = call.waiting;
}

function settled(promise) {
  forget(promise);
  const call = returned.get(promise);
  if (!call) return;
  // The continuation that returns is no pending work.
  const running = executionAsyncResource();
  call.waitingAtReturn = call.waiting - ((recent.get(running) ?? older.get(references.get(running)))?.isOfProject ? 1 : 0);
}

function init(promise, parent) {
  const call = parent && currentCall();
  if (!call) return;
  if (traces === 0) setImmediate(endTurn).unref();
  const sites = traces++ < TRACES_PER_TURN ? callersOf(init, 4) : [];
  // The innermost sites are Node's dispatcher of hooks, and the built-in methods of Promise.
  const site = sites.find((each) =>
    each.getFileName() ? !each.getFileName().endsWith('/promise_hooks') : each.getFunctionName() !== 'then',
  );
  // The loser of a race, usually a timeout, is abandoned on purpose.
  if (site && !site.getFileName() && ['race', 'any'].includes(site.getFunctionName())) return forget(parent);
  const isOfProject = isInProject(site);
  if (isOfProject) call.waiting++;
  recent.set(promise, { call, isOfProject, isUnknown: traces > TRACES_PER_TURN });
}

function forget(promise) {
  const [map, key] = recent.has(promise) ? [recent, promise] : [older, references.get(promise)];
  const entry = map.get(key);
  if (entry?.isOfProject) entry.call.waiting--;
  map.delete(key);
}

function endTurn() {
  traces = 0;
  if (recent.size > RECENT_MAX) weaken();
}

function weaken() {
  for (const [promise, entry] of recent) {
    const reference = new WeakRef(promise);
    references.set(promise, reference);
    collected.register(promise, reference);
    older.set(reference, entry);
  }
  recent.clear();
}
