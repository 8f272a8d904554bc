/**
 * Tracks the asynchronous work that a user's module has started (timers, sockets, processes, file operations, native addons), so that its attempt can
 * wait for it. Work is *pending* if it would keep Node from exiting. AsyncLocalStorage distinguishes it from the runner's own I/O.
 */
import * as asyncHooks from 'node:async_hooks';

/** The parts of Node's resource objects that show their state. */
interface Resource {
  hasRef?(): boolean | undefined;
  /** A timer sets this when it has fired or was cleared. */
  _destroyed?: boolean;
  /** A timer has a delay, and an interval if it repeats. */
  _idleTimeout?: number;
  _repeat?: number | null;
  /** A zlib stream has this while the thread pool works on it. */
  buffer?: unknown;
  /** An asynchronous crypto job has this callback. */
  ondone?: unknown;
}

interface Work {
  type: string;
  resource: WeakRef<Resource>;
  /** A `request` ends with its first callback; a `handle` can fire many times. */
  kind: 'handle' | 'request';
}

const BUILT_IN = new Set(['TickObject', ...Object.keys((asyncHooks as { asyncWrapProviders?: object }).asyncWrapProviders ?? {})]);
const ALWAYS_PENDING_TYPE = /^(FSREQ|FILEHANDLECLOSEREQ|GETADDRINFO|GETNAMEINFO|QUERYWRAP)/;
const PRUNE_SIZE_MIN = 1_024;

const inModule = new asyncHooks.AsyncLocalStorage<boolean>();
const trackedWork = new Map<number, Work>();
let pruneSize = PRUNE_SIZE_MIN;
let hook: asyncHooks.AsyncHook | undefined;

/** Calls code of a module. All work that follows from the call is tracked. */
export function callModule<T>(call: () => T): T {
  hook ??= asyncHooks.createHook({ init, after }).enable();
  return inModule.run(true, call);
}

/** Calls code of the runner on behalf of a module, without tracking its work. */
export const callRunner = <T>(call: () => T): T => (hook ? inModule.run(false, call) : call());

/** Node's names for the types of pending work, such as `Timeout` or `TCPWRAP`. */
export function pendingWork(): string[] {
  return [...new Set([...trackedWork.values()].filter(isPending).map(({ type }) => type))];
}

/** The longest delay of a pending timer that fires only once. */
export function longestTimerMs(): number {
  const timers = [...trackedWork.values()]
    .filter((work) => work.type === 'Timeout' && isPending(work))
    .map(({ resource }) => resource.deref());
  return timers.reduce((longest, timer) => Math.max(longest, timer?._repeat ? 0 : (timer?._idleTimeout ?? 0)), 0);
}

function init(id: number, type: string, _trigger: number, resource: Resource): void {
  if (type === 'PROMISE' || !inModule.getStore() || resource instanceof asyncHooks.AsyncResource) return;
  const kind = typeof resource.hasRef === 'function' || type === 'ZLIB' ? 'handle' : 'request';
  trackedWork.set(id, { type, resource: new WeakRef(resource), kind });
  if (trackedWork.size < pruneSize) return;
  for (const [each, { resource }] of trackedWork) if (resource.deref()?._destroyed ?? !resource.deref()) trackedWork.delete(each);
  pruneSize = Math.max(PRUNE_SIZE_MIN, 2 * trackedWork.size);
}

function after(id: number): void {
  if (trackedWork.get(id)?.kind === 'request') trackedWork.delete(id);
}

function isPending({ type, resource: reference, kind }: Work): boolean {
  const resource = reference.deref();
  if (!resource) return false;
  if (type === 'ZLIB') return Boolean(resource.buffer);
  if (kind === 'handle') return resource.hasRef!() === true && !resource._destroyed;
  return ALWAYS_PENDING_TYPE.test(type) || !BUILT_IN.has(type) || resource.ondone !== undefined;
}
