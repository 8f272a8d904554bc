/**
 * Tracks the asynchronous work that a function has left running, as `forEach(async …)` does, and waits for it.
 *
 * Node would wait until its event loop is empty. But a pool or an interval keeps the loop alive for ever, and a socket doesn't show whether a reply
 * is due. So only requests and the project's own timeouts are *certain* to be work. An unsettled promise of a call, or a new socket or child process,
 * is *likely* work, and gets a grace period.
 */
import * as asyncHooks from 'node:async_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';

/** How long unsettled promises and child processes are awaited while none of them ends. */
const GRACE_MS = 10_000;
/** How long a new socket is awaited, whose reply may go to a callback. */
const SOCKET_GRACE_MS = 1_000;
const PAUSE_MS_MIN = 2;
const PAUSE_MS_MAX = 500;
const PRUNE_SIZE_MIN = 1_024;
const BUILT_IN = new Set(['TickObject', 'Immediate', 'Microtask', ...Object.keys(asyncHooks.asyncWrapProviders)]);
const REQUEST_TYPE = /^(FSREQ|FILEHANDLECLOSEREQ|GETADDRINFO|GETNAMEINFO|QUERYWRAP)/;
/** The types of Node's handles that can bring a reply. */
const CHANNEL_TYPE = /^(TCP|UDP|Pipe|Process|MessagePort)/i;
const OWN_URL = new URL('.', import.meta.url).href;

/** Requests, timers and handles, by their id. */
const resources = new Map();
const promises = new Set();
let pruneSize = PRUNE_SIZE_MIN;
let isCalling = false;
/** Tells the function's promises from those of other work that goes on meanwhile, such as the loader's writes to its cache. */
const ofCall = new asyncHooks.AsyncLocalStorage();
/** Takes Node's next `beforeExit` event. */
let onEmptyLoop;
let initialChannels = 0;
let hasSettledLate = false;

/** @param onStuck is called if the event loop is empty while the server waits for the function */
export function startTracking(onStuck) {
  initialChannels = countChannels();
  asyncHooks.createHook({ init, after, promiseResolve: (id) => promises.delete(id) }).enable();
  // The loop empties after each call, but the function's own listeners must hear of it only at the end.
  const { emit } = process;
  process.emit = function (name, ...rest) {
    if (name !== 'beforeExit' || rest[1] === 'end') return emit.call(this, name, ...rest);
    (onEmptyLoop ?? onStuck)();
    return true;
  };
}

export const emitBeforeExit = () => process.emit('beforeExit', process.exitCode ?? 0, 'end');

/** Runs `call`, and tracks the promises that are created until it has settled. */
export async function trackCall(call) {
  await undefined; // The callers first create the promises with which they wait for this one.
  isCalling = true;
  try {
    return await ofCall.run(true, call);
  } finally {
    isCalling = false;
  }
}

function init(id, type, _trigger, resource) {
  if (type === 'PROMISE') return void (isCalling && ofCall.getStore() && promises.add(id));
  if (resource instanceof asyncHooks.AsyncResource || (type === 'Timeout' && !isCalledByProject())) return;
  const isHandle = typeof resource.hasRef === 'function' || type === 'ZLIB';
  resources.set(id, { type, isHandle, reference: new WeakRef(resource), createdAtMs: performance.now() });
  if (resources.size < pruneSize) return;
  for (const [each, { reference }] of resources) if (reference.deref()?._destroyed ?? !reference.deref()) resources.delete(each);
  pruneSize = Math.max(PRUNE_SIZE_MIN, 2 * resources.size);
}

function after(id) {
  if (resources.get(id)?.isHandle === false) resources.delete(id);
}

/** A library's timer, such as the idle timeout of a pool, is work only if a promise waits for it. */
function isCalledByProject() {
  const { prepareStackTrace, stackTraceLimit } = Error;
  Object.assign(Error, { prepareStackTrace: (_, frames) => frames.map((frame) => frame.getFileName()), stackTraceLimit: 16 });
  const trace = {};
  Error.captureStackTrace(trace, init);
  const caller = trace.stack.find((file) => file && !file.startsWith('node:'));
  Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  return caller !== undefined && !caller.includes('/node_modules/') && !caller.startsWith(OWN_URL);
}

const countChannels = () => process.getActiveResourcesInfo().filter((type) => CHANNEL_TYPE.test(type)).length;

/** @returns what is pending, each as `{ what, isCertain, untilMs }`: it is awaited at most until then */
function pendingWork({ progressAtMs, timersUntilMs }) {
  const work = [];
  let ownTimers = 0;
  for (const { type, isHandle, reference, createdAtMs, isGivenUp } of resources.values()) {
    const resource = reference.deref();
    if (!resource || resource._destroyed || resource.hasRef?.() === false) continue;
    if (type === 'Timeout' && !resource._repeat) ownTimers++;
    if (isGivenUp) continue;
    if (type === 'Timeout' && !resource._repeat)
      work.push({ what: 'a timer', untilMs: createdAtMs + resource._idleTimeout > timersUntilMs ? 0 : Infinity });
    else if (type === 'ZLIB' ? resource.buffer : !isHandle && (REQUEST_TYPE.test(type) || !BUILT_IN.has(type) || resource.ondone))
      work.push({ what: `a request (${type})`, isCertain: true, untilMs: Infinity });
    else if (type === 'PROCESSWRAP' && resource.hasRef?.()) work.push({ what: 'a child process', untilMs: createdAtMs + GRACE_MS });
    else if (type === 'TCPWRAP' && resource.hasRef?.() && performance.now() < createdAtMs + SOCKET_GRACE_MS)
      work.push({ what: 'a socket', untilMs: createdAtMs + SOCKET_GRACE_MS });
  }
  // If the project's own timers are all that is left, they say how long to wait.
  const timers = process.getActiveResourcesInfo().filter((type) => type === 'Timeout').length;
  if (promises.size > 0 && (countChannels() > initialChannels || timers > ownTimers))
    work.push({ what: 'a promise', untilMs: progressAtMs + GRACE_MS });
  return work;
}

/** Whether a call that has just returned may have left any work. */
export function hasPendingWork() {
  return pendingWork({ progressAtMs: performance.now(), timersUntilMs: Infinity }).some(({ untilMs }) => untilMs > performance.now());
}

/**
 * Waits until no work is pending, or `isNeedless` returns true. Timers that are due after `timersMsMax` are not awaited.
 * @returns the work that was given up, and whether any of it is certain
 */
export async function awaitWork({ waitMsMax, timersMsMax, isNeedless = () => false }) {
  const startMs = performance.now();
  await nextTurn();
  let [progressAtMs, unsettled] = [startMs, promises.size];
  for (let pauseMs = PAUSE_MS_MIN; ; pauseMs = Math.min(PAUSE_MS_MAX, 2 * pauseMs)) {
    const nowMs = performance.now();
    if (promises.size < unsettled) [progressAtMs, unsettled] = [nowMs, promises.size];
    const work = pendingWork({ progressAtMs, timersUntilMs: startMs + timersMsMax });
    if (work.length === 0 || isNeedless()) return { left: [] };
    if (nowMs > startMs + waitMsMax || work.every(({ untilMs }) => untilMs <= nowMs))
      return { left: [...new Set(work.map(({ what }) => what))], isCertain: work.some(({ isCertain }) => isCertain) };
    const isEmpty = await pause(pauseMs);
    hasSettledLate ||= promises.size < unsettled;
    if (isEmpty) return { left: [] };
  }
}

/** What has had its grace period delays nothing again. */
export function giveUpWork() {
  promises.clear();
  for (const resource of resources.values()) resource.isGivenUp = true;
}

/** Whether a promise of a call has settled while the server waited, since this was last asked. */
export function takeLateSettlement() {
  const answer = hasSettledLate;
  hasSettledLate = false;
  return answer;
}

/** @returns whether the event loop has become empty */
function pause(ms) {
  return new Promise((resolve) => {
    const timer = setTimeout(() => end(false), ms).unref();
    const end = (isEmpty) => {
      clearTimeout(timer);
      onEmptyLoop = undefined;
      // Node exits unless a listener of `beforeExit` gives the loop new work.
      setImmediate(resolve, isEmpty);
    };
    onEmptyLoop = () => end(true);
  });
}
