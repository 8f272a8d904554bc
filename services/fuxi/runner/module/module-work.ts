/**
 * Tracks the asynchronous work that a user's module has started (timers, sockets, processes, file operations, native addons), so that its attempt can
 * wait for it. Work is *pending* if it would keep Node from exiting. AsyncLocalStorage distinguishes it from the runner's own I/O.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { countActive, resourcesOf, trackResources } from '../../functions/javascript/resources.mjs';

const inModule = new AsyncLocalStorage<boolean>();
let isTracking = false;

/** Calls code of a module. All work that follows from the call is tracked. */
export function callModule<T>(call: () => T): T {
  if (!isTracking) trackResources(() => inModule.getStore() === true);
  isTracking = true;
  return inModule.run(true, call);
}

/** Calls code of the runner on behalf of a module, without tracking its work. */
export const callRunner = <T>(call: () => T): T => (isTracking ? inModule.run(false, call) : call());

/** Node's names for the types of pending work, such as `Timeout` or `TCPWRAP`. */
export function pendingWork(): string[] {
  const types = new Set([...resourcesOf('request'), ...resourcesOf('handle')].map(({ type }) => type));
  return countActive(resourcesOf('timer')) > 0 ? [...types, 'Timeout'] : [...types];
}

/** The longest delay of a pending timer that fires only once. */
export function longestTimerMs(): number {
  const timeouts = resourcesOf('timer').filter(({ repeats }) => repeats === false);
  return timeouts.sort((a, b) => b.delayMs! - a.delayMs!).find((timer) => countActive([timer]) > 0)?.delayMs ?? 0;
}
