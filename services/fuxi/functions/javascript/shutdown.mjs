/** The end of a function's process. An attempt is not done while its work depends on that end, so such a process serves no further attempt. */
import { Refusal } from './failures.mjs';
import { awaitWork, emitBeforeExit, giveUpWork, trackCall, unfinishedWork } from './pending-work.mjs';

const EVENTS = ['beforeExit', 'exit'];
/** In a task with output, a later timer is rather the leftover of a timeout than work, and would delay every attempt. */
const TIMERS_MS_MAX = 10_000;

/** Call before any code of the project runs. @returns a function that describes what only the end of the process would complete */
export function watchListeners() {
  const initial = new Set(EVENTS.flatMap((event) => process.listeners(event)));
  return () =>
    EVENTS.filter((event) => process.listeners(event).some((each) => !initial.has(each))).map((event) => `a listener of "${event}"`);
}

/** Calls `onExit` after the function's own listeners. Both callbacks must be synchronous, because the process ends at once. */
export function afterExitListeners(onExit, onError) {
  const { emit } = process;
  process.emit = function (name, ...rest) {
    if (name !== 'exit') return emit.call(this, name, ...rest);
    try {
      emit.call(this, name, ...rest);
      onExit(rest[0]);
    } catch (error) {
      onError(error);
    }
    return true;
  };
}

export function reportGivenUp(left) {
  if (left.length > 0) process.stderr.write(`feitian: the function has returned, and this is no longer awaited: ${left.join(', ')}\n`);
}

/** Waits for what Node would finish before it exits, such as the writes of a stream. */
export async function finishWork({ waitMsMax, hasOutput }) {
  const { left, isCertain } = await awaitWork(unfinishedWork, { waitMsMax, timersMsMax: hasOutput ? TIMERS_MS_MAX : waitMsMax });
  giveUpWork();
  if (isCertain)
    throw new Refusal(`the function has returned, but ${waitMsMax / 1_000} s later ${left.join(', ')} is pending`, 'ProgramFailed');
  reportGivenUp(left);
}

export async function runBeforeExit(request) {
  if (await trackCall(emitBeforeExit)) await finishWork(request);
}
