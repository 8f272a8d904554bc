/**
 * Decides which asynchronous work a function has left running, as `forEach(async …)` does, and waits for it.
 *
 * Node would wait until its event loop is empty, and so does the server at most. But a pool or an interval keeps the loop alive for ever. So each piece
 * of work is `{ what, untilMs, isCertain }`, and is awaited until that time. *Certain* work that outlasts the time limit fails the attempt.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { continuations, trackContinuations } from './continuations.mjs';
import { isListening, trackListeners } from './listeners.mjs';
import { collectGarbage } from './observe.mjs';
import { countIdleChildren, owedReplies, trackReplies } from './replies.mjs';
import { countActive, resourcesOf, trackResources } from './resources.mjs';

/** How long unsettled promises and child processes are awaited while none of them ends. */
const GRACE_MS = 10_000;
/** How long a new socket is awaited, and the first tick of a new interval or of a library's timer. */
const SHORT_GRACE_MS = 1_000;
/** How long a reply is awaited that could change the rows. Some peers never answer, such as a server for logs. */
const REPLY_GRACE_MS = 30_000;
/** How long the next message for a listener is awaited, and the next tick of an interval. Correct programs have both, and wait this long once. */
const REPEAT_GRACE_MS = 5_000;
const PAUSE_MS_MIN = 2;
const PAUSE_MS_MAX = 500;

/** Tells the function's work from other work that goes on meanwhile, such as the loader's writes to its cache. */
const ofCall = new AsyncLocalStorage();
let lastCall;
/** Takes Node's next `beforeExit` event. */
let onEmptyLoop;
/** What began before this time has had its grace period, and so have these kinds of peers. */
let givenUpAtMs = 0;
const silentPeers = new Set();

/** @param onStuck is called if the event loop is empty while the server waits for the function */
export function startTracking(onStuck) {
  trackResources();
  trackContinuations(() => ofCall.getStore());
  trackReplies(() => ofCall.getStore());
  trackListeners(() => ofCall.getStore());
  // The loop empties after each call, but the function's own listeners must hear of it only at the end.
  const { emit } = process;
  process.emit = function (name, ...rest) {
    if (name !== 'beforeExit' || rest[1] === 'end') return emit.call(this, name, ...rest);
    (onEmptyLoop ?? onStuck)();
    return true;
  };
}

export const emitBeforeExit = () => process.emit('beforeExit', process.exitCode ?? 0, 'end');

/** Runs `call` with its record, and tracks the work that follows from it. */
export async function trackCall(call) {
  await undefined; // The callers first create the promises with which they wait for this one.
  lastCall = { startMs: performance.now(), waiting: 0, waitingAtReturn: 0, emitters: [] };
  return ofCall.run(lastCall, call, lastCall);
}

/** Whether the project's code of the last call waits for a promise. */
export const isProjectWaiting = () => lastCall.waiting > 0;
/** The same, but also if the owner of a continuation is unknown. */
export const mayProjectBeWaiting = () =>
  continuations().some(({ call, isOfProject, isUnknown }) => call === lastCall && (isOfProject || isUnknown));

/** What may still call back the last call, each with its grace period. */
export function expectedCallbacks() {
  const expected = owedReplies().flatMap(({ what, call }) => (call === lastCall ? { what, graceMs: REPLY_GRACE_MS } : []));
  if (isListening(lastCall) && ['handle', 'request'].some((kind) => resourcesOf(kind).length > 0))
    expected.push({ what: 'a listener', graceMs: REPEAT_GRACE_MS });
  const timers = resourcesOf('timer').filter(({ callsProject, createdAtMs }) => callsProject && createdAtMs > lastCall.startMs);
  if (countActive(timers.filter(({ repeats, delayMs }) => repeats && delayMs <= REPEAT_GRACE_MS)) > 0)
    expected.push({ what: 'an interval', graceMs: REPEAT_GRACE_MS });
  return expected;
}

const isNew = ({ createdAtMs }) => createdAtMs > givenUpAtMs;
const dueAtMs = ({ createdAtMs, delayMs }) => createdAtMs + delayMs;
/** A library's timer, such as the idle timeout of a pool, is work only if a promise waits for it. */
const isOwnTimeout = ({ isOfProject, repeats }) => isOfProject && !repeats;
const newContinuations = () => continuations().filter(({ call }) => call.startMs > givenUpAtMs);

/** The work that Node would finish before it exits. Timers that are due later than `timersMsMax` after the start are not awaited. */
export function unfinishedWork({ startMs, progressAtMs, timersMsMax }) {
  const [requests, handles, timers] = ['request', 'handle', 'timer'].map(resourcesOf);
  const work = requests.filter(isNew).map(({ type }) => ({ what: `a request (${type})`, isCertain: true, untilMs: Infinity }));
  const timeouts = timers.filter(isNew).filter(isOwnTimeout);
  if (countActive(timeouts) > 0) {
    const isAnyDue = countActive(timeouts.filter((timer) => dueAtMs(timer) <= startMs + timersMsMax)) > 0;
    work.push({ what: 'a timer', untilMs: isAnyDue ? Infinity : 0 });
  }
  const isChildWorking = handles.filter(({ type }) => type === 'PROCESSWRAP').length > countIdleChildren();
  for (const { type, createdAtMs } of handles.filter(isNew))
    if (type === 'PROCESSWRAP' && isChildWorking) work.push({ what: 'a child process', untilMs: createdAtMs + GRACE_MS });
    else if (type === 'TCPWRAP' && performance.now() < createdAtMs + SHORT_GRACE_MS)
      work.push({ what: 'a socket', untilMs: createdAtMs + SHORT_GRACE_MS });
  // If the project's own timeouts are all that is left, they say how long to wait.
  if (newContinuations().length > 0 && (handles.length > 0 || countActive(timers.filter((timer) => !isOwnTimeout(timer))) > 0))
    work.push({ what: 'a promise', untilMs: progressAtMs + GRACE_MS });
  return work;
}

/**
 * The work that may change the rows of the last call. It is awaited more patiently.
 * @param wait with `isCopy` if that work can reach some rows, but not the result that has them. It may then be abandoned on purpose, as at a deadline
 */
export function workOnRows(wait) {
  const { startMs, waitMsMax, isCopy } = wait;
  const work = unfinishedWork({ ...wait, timersMsMax: waitMsMax });
  // The time limit may be that of the whole attempt.
  const endOf = (graceMs) => startMs + Math.min(graceMs, waitMsMax / 2);
  const withGrace = ({ what, graceMs }) => ({ what, untilMs: silentPeers.has(what) ? 0 : endOf(graceMs) });
  if (continuations().some(({ call, isOfProject }) => call === lastCall && isOfProject)) {
    const what = 'a promise';
    work.push(isCopy ? withGrace({ what, graceMs: REPLY_GRACE_MS }) : { what, isCertain: true, untilMs: Infinity });
  }
  work.push(...expectedCallbacks().map(withGrace));
  const isOfCall = ({ createdAtMs }) => createdAtMs > lastCall.startMs && createdAtMs <= startMs;
  const soon = resourcesOf('timer').filter((timer) => isOfCall(timer) && timer.delayMs <= SHORT_GRACE_MS && !timer.hasFired);
  if (countActive(soon) > 0 || resourcesOf('handle').some(({ type }) => type === 'Immediate'))
    work.push({ what: 'a timer', untilMs: endOf(REPLY_GRACE_MS) });
  return work;
}

/** Whether `workOf` lists any work now. */
export function hasWork(workOf) {
  const nowMs = performance.now();
  return workOf({ startMs: nowMs, progressAtMs: nowMs, timersMsMax: Infinity, waitMsMax: Infinity }).length > 0;
}

/** Whether a crash would lose work of the calls so far. */
export async function hasUnfinishedWork() {
  const isAny = () =>
    unfinishedWork({ startMs: 0, progressAtMs: Infinity, timersMsMax: Infinity }).some(({ untilMs }) => untilMs > performance.now());
  if (!isAny()) return false;
  await nextTurn();
  collectGarbage();
  return isAny();
}

/**
 * Waits until `workOf` lists no work that is still awaited, or the event loop is empty.
 * @param collect collects garbage, which may look like work. It returns true to end the wait
 * @returns the work that was given up, and whether any of it is certain
 */
export async function awaitWork(workOf, { collect = collectGarbage, ...limits }) {
  const startMs = performance.now();
  await nextTurn();
  let [progressAtMs, unsettled] = [startMs, newContinuations().length];
  for (let pauseMs = PAUSE_MS_MIN; ; pauseMs = Math.min(PAUSE_MS_MAX, 2 * pauseMs)) {
    const [nowMs, count] = [performance.now(), newContinuations().length];
    if (count < unsettled) [progressAtMs, unsettled] = [nowMs, count];
    const work = workOf({ ...limits, startMs, progressAtMs });
    if (work.length === 0) return { left: [] };
    const hasCollected = pauseMs > PAUSE_MS_MIN;
    if (hasCollected && (nowMs > startMs + limits.waitMsMax || work.every(({ untilMs }) => untilMs <= nowMs)))
      return { left: [...new Set(work.map(({ what }) => what))], isCertain: work.some(({ isCertain }) => isCertain) };
    if ((await pause(pauseMs)) || collect()) return { left: [] };
  }
}

/** What has had its grace period delays nothing again. */
export function giveUpWork(peers = []) {
  givenUpAtMs = performance.now();
  for (const what of peers) silentPeers.add(what);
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
