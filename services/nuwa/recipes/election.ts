import { hasCode } from '../../base/errors.ts';
import { assertValue } from '../client/arguments.ts';
import { followNodes } from '../client/follow.ts';
import { type Leadership, NuwaError, type NuwaNode } from '../contract.ts';
import { orAbort, type RecipeContext, withinSession, writeInSession } from './context.ts';
import { acquireLockNode, GrantedLock, modeOf } from './lock.ts';

/**
 * Leader election for Nuwa's clients. An election is the exclusive lock of its path (lock.ts), with the same fencing tokens, order and failures, so
 * `lock` and `elect` on one path exclude each other. Each candidate has a node, and the one with the lowest `createRevision` holds the lock and
 * leads. The value of its node, for example its address, is public. Observers only read, and create no nodes.
 */
export async function elect(
  context: RecipeContext,
  path: string,
  value: Uint8Array,
  options: { signal?: AbortSignal } = {},
): Promise<Leadership> {
  return new Leader(context, await acquireLockNode(context, path, 'exclusive', value, options.signal));
}

class Leader extends GrantedLock implements Leadership {
  async setValue(value: Uint8Array): Promise<void> {
    const { context, path, token } = this;
    assertValue(value);
    if (!this.held) throw new NuwaError('NotHeld', `${path} is no longer held by this leader`);
    const set = () => writeInSession(context, (id) => context.rpc.set({ ...id, path, value, createRevision: token }));
    await withinSession(context, this.lost, (until) => orAbort(set(), until, () => {})).catch((error) => {
      if (hasCode(error, 'NoNode', 'BadVersion', 'NoSession'))
        throw new NuwaError('NotHeld', `${path} is no longer held by this leader`, { cause: error });
      throw error;
    });
  }
}

type ObservedLeader = { value: Uint8Array; token: number } | undefined;

/** Yields the current leader, and then each change of the leader or its value. */
export async function* observe(context: RecipeContext, path: string, signal?: AbortSignal): AsyncGenerator<ObservedLeader, undefined> {
  const candidates = new Map<string, { value: Uint8Array; token: number }>();
  let lastYielded: ObservedLeader;
  let first = true;
  for await (const update of followNodes({ watches: context.watches, path, recursive: false, signal, log: context.log })) {
    if (update.kind === 'snapshot') {
      candidates.clear();
      for (const node of update.nodes)
        if (isCandidate(node, path)) candidates.set(node.path, { value: node.value, token: node.createRevision });
    } else if (isCandidate(update.event, path)) {
      const { kind, path: node, revision, value } = update.event;
      if (kind === 'deleted') candidates.delete(node);
      else candidates.set(node, { value: value!, token: kind === 'created' ? revision : (candidates.get(node)?.token ?? revision) });
    }
    const leader = leaderOf(candidates);
    if (!first && leader?.token === lastYielded?.token && leader?.value === lastYielded?.value) continue;
    first = false;
    lastYielded = leader;
    yield leader && { ...leader };
  }
}

function isCandidate(node: Pick<NuwaNode, 'path'>, path: string): boolean {
  return node.path !== path && modeOf(node) === 'exclusive';
}

function leaderOf(candidates: ReadonlyMap<string, { value: Uint8Array; token: number }>): ObservedLeader {
  let leader: ObservedLeader;
  for (const candidate of candidates.values()) if (!leader || candidate.token < leader.token) leader = candidate;
  return leader;
}
