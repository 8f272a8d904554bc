import { hasCode, ignoreCodes } from '../../base/errors.ts';
import { newId } from '../../base/ids.ts';
import { assertOptions, WAIT_OPTIONS } from '../client/arguments.ts';
import { type Barrier, NuwaError, type NuwaNode } from '../contract.ts';
import { childPath } from '../core/tree/path.ts';
import {
  childrenOf,
  ensureContainerNode,
  orAbort,
  type RecipeContext,
  removeInSession,
  untilCreated,
  untilDeleted,
  withinSession,
  writeInSession,
} from './context.ts';

/** Maximum duration of a round: the TTL of the node `ready`. That node is not ephemeral, because its creator may crash during the round. */
const ROUND_MS_MAX = 7 * 24 * 3600 * 1000;

/**
 * A double barrier, as in ZooKeeper's recipes (Hunt et al. 2010, section 2.4, "Double Barrier"): nobody continues before all parties have
 * entered, and nobody leaves before all are done. It can be reused; each use is a *round*.
 *
 *   <path>/party-<random>   ephemeral, one per party, from entering to leaving
 *   <path>/ready            created by the party that finds all others present; exists until all have left
 *
 * A party enters in a transaction that also checks that no round is running. So a party that is early for the next round waits until the current
 * one is over. When enough parties have entered, one of them creates `ready`, which wakes all of them. Leaving causes no herd effect either: all
 * wait for the party that entered first. That one waits for the others, starting with the latest, and then deletes `ready` together with its own
 * node.
 *
 * Failures:
 *   a party crashes before the round        its node is deleted with its session; the others wait for another party
 *   a party crashes during the round        it counts as having left
 *   the party that entered first crashes    the others see that its node is deleted and nobody is left; one of them deletes `ready`
 *   all parties crash                       `ready` remains; the next party that enters finds a round without parties and deletes it,
 *                                           otherwise it is deleted after ROUND_MS_MAX
 *   the last party gives up                 it deletes `ready` in the background
 *   the session expires                     `enter` and `leave` fail with NoSession
 * If an additional party enters before `ready` is created, it passes with the others.
 */
export class DoubleBarrier implements Barrier {
  readonly #context: RecipeContext;
  readonly #path: string;
  readonly #parties: number;
  /** This party's node, and the revision that started the round, between `enter` and `leave`. */
  #inside: { path: string; round: number } | undefined;

  constructor(context: RecipeContext, path: string, parties: number) {
    if (!Number.isInteger(parties) || parties < 1)
      throw new NuwaError('BadArguments', `the number of parties of a barrier must be a positive integer, not ${String(parties)}`);
    this.#context = context;
    this.#path = path;
    this.#parties = parties;
  }

  async enter(options: { signal?: AbortSignal } = {}): Promise<void> {
    assertOptions(options, WAIT_OPTIONS);
    const { signal } = options;
    if (this.#inside) throw new NuwaError('BadArguments', `${this.#path} has already been entered`);
    this.#inside = await withinSession(this.#context, signal, async (stopSignal) => {
      for (;;) {
        const ownNode = await orAbort(this.#join(stopSignal), stopSignal, ({ path }) => this.#giveUp(path));
        try {
          const round = await this.#untilReady(ownNode, stopSignal);
          if (round !== undefined) return { path: ownNode.path, round };
        } catch (error) {
          this.#giveUp(ownNode.path);
          throw error;
        }
      }
    });
  }

  async leave(options: { signal?: AbortSignal } = {}): Promise<void> {
    assertOptions(options, WAIT_OPTIONS);
    const { signal } = options;
    const inside = this.#inside;
    if (!inside) throw new NuwaError('NotHeld', `${this.#path} has not been entered`);
    try {
      await withinSession(this.#context, signal, (stopSignal) => this.#untilAllLeft(inside, stopSignal));
      this.#remove(inside.path);
    } catch (error) {
      this.#giveUp(inside.path);
      throw error;
    } finally {
      this.#inside = undefined;
    }
  }

  /** Creates our node as soon as no round is running. */
  async #join(stopSignal: AbortSignal): Promise<{ path: string; revision: number }> {
    const { rpc } = this.#context;
    const path = childPath(this.#path, `party-${newId()}`);
    for (;;) {
      stopSignal.throwIfAborted();
      try {
        const operations = [
          { kind: 'check' as const, path: this.#readyPath, absent: true },
          { kind: 'create' as const, path, value: new Uint8Array(), ephemeral: true },
        ];
        const { revision } = await writeInSession(this.#context, (id) => rpc.transact({ ...id, operations }));
        return { path, revision };
      } catch (error) {
        if (hasCode(error, 'NoNode')) await ensureContainerNode(this.#context, this.#path);
        else if (hasCode(error, 'Conflict')) await this.#untilRoundOver(stopSignal);
        else throw error;
      }
    }
  }

  async #untilRoundOver(stopSignal: AbortSignal): Promise<void> {
    const { ready, parties, revision } = await this.#readState(stopSignal);
    if (!ready) return;
    if (parties.length === 0) await this.#endRound(ready.createRevision);
    else await untilDeleted(this.#context, ready.path, revision, stopSignal);
  }

  /** @returns the revision of `ready`, or undefined if our node was deleted although our session is alive */
  async #untilReady(ownNode: { path: string; revision: number }, stopSignal: AbortSignal): Promise<number | undefined> {
    for (;;) {
      const { ready, parties, revision } = await this.#readState(stopSignal);
      if (!parties.some(({ path }) => path === ownNode.path)) return undefined;
      if (ready) return ready.createRevision;
      if (parties.length < this.#parties) await untilCreated(this.#context, this.#readyPath, revision, stopSignal);
      else await this.#makeReady();
    }
  }

  async #makeReady(): Promise<void> {
    const { rpc } = this.#context;
    const make = writeInSession(this.#context, (id) =>
      rpc.create({ ...id, path: this.#readyPath, value: new Uint8Array(), ttlMs: ROUND_MS_MAX }),
    );
    await make.catch(ignoreCodes('NodeExists'));
  }

  async #untilAllLeft({ path, round }: { path: string; round: number }, stopSignal: AbortSignal): Promise<void> {
    for (;;) {
      const { ready, parties, revision } = await this.#readState(stopSignal);
      if (ready?.createRevision !== round) return; // the party that entered first saw all others leave and ended the round
      const others = parties.filter((party) => party.path !== path);
      if (others.length === 0) return this.#endRound(round, parties[0]?.path);
      const inOrder = parties.toSorted((a, b) => a.createRevision - b.createRevision);
      const weAreFirst = inOrder[0]!.path === path;
      if (!weAreFirst) await removeInSession(this.#context, path);
      await untilDeleted(this.#context, inOrder.at(weAreFirst ? -1 : 0)!.path, revision, stopSignal);
    }
  }

  /** Deletes `ready`, if it still belongs to this round, and our own node with it. */
  async #endRound(round: number, ownNode?: string): Promise<void> {
    const operations = [
      { kind: 'check' as const, path: this.#readyPath, createRevision: round },
      { kind: 'delete' as const, path: this.#readyPath },
      ...(ownNode === undefined ? [] : [{ kind: 'delete' as const, path: ownNode }]),
    ];
    const { rpc } = this.#context;
    // Conflict: another party ended the round, which is fine. NoNode: another client deleted our node; the next party to enter deletes `ready`.
    await writeInSession(this.#context, (id) => rpc.transact({ ...id, operations })).catch(ignoreCodes('Conflict', 'NoNode'));
  }

  async #readState(stopSignal: AbortSignal): Promise<{ ready: NuwaNode | undefined; parties: NuwaNode[]; revision: number }> {
    const { children, revision } = await childrenOf(this.#context, this.#path, stopSignal);
    const parties = children.filter(({ path }) => path.startsWith(childPath(this.#path, 'party-')));
    return { ready: children.find(({ path }) => path === this.#readyPath), parties, revision };
  }

  get #readyPath(): string {
    return childPath(this.#path, 'ready');
  }

  #remove(path: string): void {
    this.#inBackground(removeInSession(this.#context, path));
  }

  /** Removes our node, and the round if nobody else is in it. */
  #giveUp(path: string): void {
    const withdraw = async (): Promise<void> => {
      await removeInSession(this.#context, path);
      const { ready, parties } = await this.#readState(this.#context.session.ended);
      if (ready && parties.length === 0) await this.#endRound(ready.createRevision);
    };
    this.#inBackground(withdraw());
  }

  #inBackground(leaving: Promise<void>): void {
    leaving.catch((error: unknown) => this.#context.log.warn({ err: error, path: this.#path }, 'nuwa.barrier.leave-failed'));
  }
}
