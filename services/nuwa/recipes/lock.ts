import { ignoreCodes } from '../../base/errors.ts';
import { newId } from '../../base/ids.ts';
import { within } from '../../base/within.ts';
import { type HeldLock, type LockOptions, NuwaError, type NuwaNode, type NuwaSession } from '../contract.ts';
import { childPath } from '../core/tree/path.ts';
import {
  childrenOf,
  ensureContainerNode,
  orAbort,
  type RecipeContext,
  removeInSession,
  untilDeleted,
  withinSession,
  writeInSession,
} from './context.ts';

/**
 * A lock is a queue of nodes below its path, as in ZooKeeper's recipes (Hunt et al., "ZooKeeper: wait-free coordination for internet-scale
 * systems", 2010, section 2.4, "Simple Locks without Herd Effect" and "Read/Write Locks"):
 *
 *   <path>/exclusive-<random>-<counter>    ephemeral, sequential; its value is the name of the holder, for people
 *   <path>/shared-<random>-<counter>
 *
 * A client holds the lock when no earlier node excludes its own. All others watch only one node: the nearest earlier one that excludes theirs. So
 * a release wakes one waiter (or the shared ones after it), not all, and the lock is granted in the order of requests. A woken waiter checks
 * again, because the node before it may belong to a waiter that gave up. The order is that of `createRevision`, which is the same for all and
 * never repeated.
 *
 * Fencing: a session only shows that the holder was alive recently. A process that is suspended (by a long garbage collection, or with its
 * whole VM) continues afterwards as if no time had passed, while another client holds the lock. No lock service can prevent that alone
 * (Kleppmann, "How to do distributed locking", 2016); the protected resource must help. So each holder has a token, the `createRevision` of its
 * node, which grows with each exclusive grant, and the resource rejects tokens lower than the highest it has seen. This is Chubby's sequencer
 * (Burrows, "The Chubby lock service for loosely-coupled distributed systems", 2006, section 2.4). Shared holders do not exclude each other, so
 * compare their tokens only with the highest exclusive one.
 *
 * Failures:
 *   the reply to the create is lost    it is repeated with the same request number until there is a reply, so there is exactly one known node
 *   the caller gives up waiting        its node is deleted; if it is not known yet whether it exists, as soon as it is known
 *   the session is in jeopardy         `lost` aborts: a third of the TTL is left before another client can get the lock. The lock stays lost,
 *                                      even if the session recovers: release it and lock again
 *   the session has expired            `lost` aborts, and the node is deleted; waiters fail with NoSession
 *   a client deletes a holder's node   `lost` aborts (NotHeld); a waiter whose node was deleted queues again, at the end
 */
export async function lock(context: RecipeContext, path: string, options: LockOptions = {}): Promise<HeldLock> {
  const { mode = 'exclusive', holder = '', signal } = options;
  return new GrantedLock(context, await acquireLockNode(context, path, mode, new TextEncoder().encode(holder), signal));
}

export type LockMode = 'exclusive' | 'shared';

/** This client's node in the lock's queue. `token` is its fencing token. */
export interface QueueNode {
  path: string;
  token: number;
}

/** Joins the lock's queue and waits for the lock. If this fails, none of our nodes remain. */
export function acquireLockNode(
  context: RecipeContext,
  path: string,
  mode: LockMode,
  value: Uint8Array,
  signal: AbortSignal | undefined,
): Promise<QueueNode> {
  return withinSession(context, signal, async (stopSignal) => {
    for (;;) {
      const ownNode = await orAbort(enterQueue(context, path, mode, value), stopSignal, (late) => leaveQueue(context, late));
      try {
        if (await awaitTurn(context, path, mode, ownNode, stopSignal)) return ownNode;
      } catch (error) {
        leaveQueue(context, ownNode);
        throw error;
      }
    }
  });
}

async function enterQueue(context: RecipeContext, path: string, mode: LockMode, value: Uint8Array): Promise<QueueNode> {
  const name = childPath(path, `${mode}-${newId()}-`);
  for (;;) {
    const made = await writeInSession(context, (id) =>
      context.rpc.create({ ...id, path: name, value, ephemeral: true, sequential: true }),
    ).catch(ignoreCodes('NoNode'));
    if (made) return { path: made.path, token: made.revision };
    await ensureContainerNode(context, path);
  }
}

/** Runs in the background, so that a caller that gave up does not wait for a server. */
function leaveQueue(context: RecipeContext, { path }: QueueNode): void {
  removeInSession(context, path).catch((error: unknown) => context.log.warn({ err: error, path }, 'nuwa.lock.leave-failed'));
}

/** Waits until no earlier node blocks ours. @returns false if another client deleted our node although our session is alive */
async function awaitTurn(
  context: RecipeContext,
  path: string,
  mode: LockMode,
  ownNode: QueueNode,
  stopSignal: AbortSignal,
): Promise<boolean> {
  for (;;) {
    const { children, revision } = await childrenOf(context, path, stopSignal);
    if (!children.some((child) => child.path === ownNode.path)) return false;
    const blockers = children.filter((child) => child.createRevision < ownNode.token && excludes(modeOf(child), mode));
    if (blockers.length === 0) return true;
    const nearest = blockers.reduce((a, b) => (a.createRevision > b.createRevision ? a : b));
    await untilDeleted(context, nearest.path, revision, stopSignal);
  }
}

/** Undefined for nodes that are not part of a queue. Such nodes were created manually, and block no one. */
export function modeOf({ path }: Pick<NuwaNode, 'path'>): LockMode | undefined {
  const name = path.slice(path.lastIndexOf('/') + 1);
  if (name.startsWith('exclusive-')) return 'exclusive';
  return name.startsWith('shared-') ? 'shared' : undefined;
}

function excludes(earlier: LockMode | undefined, mode: LockMode): boolean {
  return earlier === 'exclusive' || (earlier === 'shared' && mode === 'exclusive');
}

/** A granted lock. It is lost when its session is in jeopardy or expires, or when its node is deleted. Held or lost, it ends with `release`. */
export class GrantedLock implements HeldLock {
  readonly token: number;
  protected readonly context: RecipeContext;
  protected readonly path: string;
  readonly #lost = new AbortController();
  readonly #watching = new AbortController();
  #released: Promise<void> | undefined;

  constructor(context: RecipeContext, { path, token }: QueueNode) {
    this.context = context;
    this.path = path;
    this.token = token;
    const { session } = context;
    const onSessionState = (state: NuwaSession['state']): void => {
      if (state !== 'live') this.#lose(`session ${session.id} is ${state === 'jeopardy' ? 'in jeopardy' : state}`);
    };
    const onEnd = (): void => this.#lose(`session ${session.id} has ended`);
    const stopListening = session.onState(onSessionState);
    session.ended.addEventListener('abort', onEnd);
    this.#watching.signal.addEventListener('abort', () => {
      stopListening();
      session.ended.removeEventListener('abort', onEnd);
    });
    onSessionState(session.state);
    if (session.ended.aborted) onEnd();
    void this.#watchNode();
  }

  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  /** Also checks the session's state, which reads the clock, because a process that was suspended may ask before it is notified. */
  get held(): boolean {
    return this.#isOurs && this.context.session.state === 'live';
  }

  get #isOurs(): boolean {
    return !this.#lost.signal.aborted && !this.#released;
  }

  release(): Promise<void> {
    return (this.#released ??= this.#release());
  }

  /** Resolves when other clients can get the lock. If no server answers, resolves within the session's TTL and retries in the background. */
  async #release(): Promise<void> {
    this.#watching.abort();
    const removed = removeInSession(this.context, this.path).catch((error: unknown) =>
      this.context.log.warn({ err: error, path: this.path }, 'nuwa.lock.release-failed'),
    );
    await within(this.context.session.ttlMs, removed).catch(() => {});
  }

  async #watchNode(): Promise<void> {
    try {
      await untilDeleted(this.context, this.path, this.token, this.#watching.signal);
      this.#lose(`${this.path} was deleted`);
    } catch (error) {
      if (!this.#watching.signal.aborted) this.#lose(`${this.path} cannot be watched: ${error}`);
    }
  }

  #lose(why: string): void {
    if (!this.#isOurs) return;
    this.#watching.abort();
    this.context.log.warn({ path: this.path, token: this.token, why }, 'nuwa.lock.lost');
    this.#lost.abort(new NuwaError('NotHeld', `the lock is lost: ${why}`));
  }
}
