/**
 * Tracks what keeps Node's event loop alive, for functions and for modules. A *request* ends with its first callback, a *handle* stays until it is
 * closed, and a *timer* is a timeout or an interval. The fields of Node's resource objects differ between versions, so none is read.
 */
import * as asyncHooks from 'node:async_hooks';
import { syncBuiltinESMExports } from 'node:module';
import { Transform } from 'node:stream';
import timers from 'node:timers';
import timerPromises from 'node:timers/promises';
import zlib from 'node:zlib';
import { callersOf, intercept, isInProgram, isInProject } from './observe.mjs';

const PRUNE_SIZE_MIN = 1_024;
/** Any other type is work of a native addon. */
const BUILT_IN = new Set(['TickObject', 'Microtask', ...Object.keys(asyncHooks.asyncWrapProviders)]);
const IO_REQUEST = /^(FSREQ|FILEHANDLECLOSEREQ|GETADDRINFO|GETNAMEINFO|QUERYWRAP)/;
const CRYPTO_REQUEST = /^(?!HTTP).*REQUEST$/;

/**
 * Each is `{ kind, type, reference, createdAtMs }`. A timer may also have `delayMs`, `repeats`, `hasFired` and `isOfProject`.
 * `callsProject` means that the project has started it without a promise.
 */
const entries = new Map();
/** The arguments of each timer, which `refresh` needs again, and of the one that is being created. */
const timerOptions = new WeakMap();
let nextTimer;
let pruneSize = PRUNE_SIZE_MIN;
let isTracked;

/** Call once. @param isWanted says whether the running code's resources are tracked */
export function trackResources(isWanted = () => true) {
  isTracked = isWanted;
  asyncHooks.createHook({ init, after }).enable();
  for (const owner of [globalThis, timers]) for (const name of ['setTimeout', 'setInterval']) watchTimers(owner, name, 1);
  watchTimers(timerPromises, 'setTimeout', 0);
  watchTimers(timerPromises.scheduler, 'wait', 0);
  syncBuiltinESMExports();
  for (const each of Object.values(zlib)) if (each.prototype instanceof Transform) watchCompression(each.prototype);
}

/**
 * The entries of one kind that keep the loop alive, each with its `resource`. Timers may have ended: see `countActive`. A synchronous `crypto.sign`
 * looks like a request until the next garbage collection.
 */
export function resourcesOf(kind) {
  const found = [];
  for (const [id, entry] of entries) {
    if (entry.kind !== kind) continue;
    const resource = entry.reference.deref();
    if (resource && (kind === 'request' ? !resource.destroyed : resource.hasRef())) found.push({ ...entry, resource });
    else if (!resource || entry.type === 'Immediate') entries.delete(id);
  }
  return found;
}

/** How many of these timers will still fire. A timer doesn't tell, but only an active one changes Node's count when it is unreferenced. */
export function countActive(candidates) {
  if (candidates.length === 0) return 0;
  const count = () => process.getActiveResourcesInfo().filter((type) => type === 'Timeout').length;
  const before = count();
  for (const { resource } of candidates) resource.unref();
  const active = before - count();
  for (const { resource } of candidates) resource.ref();
  return active;
}

/** Calls `onCallback` whenever a request or timer that the project has started between that time and now calls it back. */
export function watchCallbacks(sinceMs, onCallback) {
  for (const entry of entries.values()) if (entry.callsProject && entry.createdAtMs > sinceMs) entry.onCallback = onCallback;
}

function init(id, type, _trigger, resource) {
  if (type === 'PROMISE' || !isTracked() || resource instanceof asyncHooks.AsyncResource) return;
  if (type === 'Timeout') {
    if (nextTimer) timerOptions.set(resource, { ...nextTimer, ...originOf(callersOf(init, 20)) });
    add(id, resource, { kind: 'timer', type, ...timerOptions.get(resource) });
  } else if (typeof resource.hasRef === 'function') add(id, resource, { kind: 'handle', type });
  else if (IO_REQUEST.test(type) || !BUILT_IN.has(type) || (CRYPTO_REQUEST.test(type) && !callersOf(init, 4).some(isSynchronous)))
    add(id, resource, { kind: 'request', type, ...(type !== 'FSREQPROMISE' && originOf(callersOf(init, 4))) });
}

function originOf(sites) {
  const isOfProject = isInProject(sites.find(isInProgram));
  return { isOfProject, callsProject: isOfProject && !sites.some((site) => site.getFunctionName() === 'Promise') };
}

function after(id) {
  const entry = entries.get(id);
  entry?.onCallback?.();
  if (entry?.kind === 'request' || entry?.type === 'Immediate') entries.delete(id);
  else if (entry) entry.hasFired = true;
}

/** This only saves garbage collections, mostly for random numbers. */
const isSynchronous = (site) => !isInProgram(site) && /Sync$/.test(site.getFunctionName());

function add(id, resource, entry) {
  entries.set(id, { ...entry, reference: new WeakRef(resource), createdAtMs: performance.now() });
  if (entries.size < pruneSize) return;
  for (const [each, { reference }] of entries) if (!reference.deref()) entries.delete(each);
  pruneSize = Math.max(PRUNE_SIZE_MIN, 2 * entries.size);
}

function watchTimers(owner, name, delayIndex) {
  intercept(owner, name, (call, _, args) => {
    nextTimer = { delayMs: Number(args[delayIndex]) || 1, repeats: name === 'setInterval' };
    try {
      return call();
    } finally {
      nextTimer = undefined;
    }
  });
}

/** An idle stream of zlib has the same resource as a busy one. So each chunk is a request, through the method that every Transform implements. */
function watchCompression(prototype) {
  intercept(prototype, '_transform', (call, stream, args) => {
    const [id, done] = [Symbol(), args[2]];
    if (isTracked()) add(id, stream, { kind: 'request', type: 'ZLIB' });
    args[2] = (...results) => {
      entries.delete(id);
      done(...results);
    };
    return call();
  });
}
