import type { Clock } from '../../base/clock.ts';
import { KuafuError } from '../../kuafu/contract.ts';
import { type Caller, NOBODY } from '../../kuafu/guard-contract.ts';
import { NuwaError } from '../contract.ts';
import type { Command, Create, Done, Write } from '../core/tree/command.ts';
import { parsePath } from '../core/tree/path.ts';
import { nodeAt, type Session, type TreeNode, type TreeState } from '../core/tree/state.ts';
import { isSystemPath, SYSTEM_PATH } from '../core/tree/system-path.ts';
import type { GroupBootstrapper } from '../group/founding.ts';
import type { Group } from '../group/group.ts';
import type { Watchers } from '../watchers.ts';
import type { RetryingListener } from '../zookeeper/retrying-listener.ts';
import type { AnswerThrottle } from './answer-throttle.ts';
import { assertMayChangeRevocations } from './protect-revocations.ts';

/**
 * The state of a Nuwa server that its RPC handlers share. The functions below are their common steps: submitting changes and reading the tree.
 * `answers` spreads replies over turns of the event loop, so that a burst of them does not delay Raft's heartbeats.
 */
export interface NuwaContext {
  /** The addresses that clients should use from now on, if the server announces any. */
  announcedServers?(): string[];
  readonly cluster: string;
  readonly group: Group;
  readonly watchers: Watchers;
  readonly clock: Clock;
  /** Bootstraps a new group; reports which servers it still waits for. */
  readonly founder?: Pick<GroupBootstrapper, 'waitsFor'>;
  readonly answers: AnswerThrottle;
  /** State of the ZooKeeper port; undefined if it is not enabled. */
  readonly zookeeper: () => Pick<RetryingListener, 'address' | 'problem'> | undefined;
}

/** Submits a change in a session of the caller. This also renews the session. */
export async function submitWrite(nuwa: NuwaContext, write: Write, caller: Caller): Promise<Done> {
  for (const operation of write.kind === 'transaction' ? write.operations : [write]) {
    if (operation.kind === 'create') assertNoSystemNode(operation);
    assertMayChangeRevocations(operation, caller, nuwa.cluster);
  }
  const pendingCheck = assertOwnSession(nuwa, write.session, caller);
  if (pendingCheck) await pendingCheck;
  nuwa.group.touch(write.session);
  return submitCommand(nuwa, write);
}

/** Refuses new nodes below /zookeeper. A sequential name such as /zookeeper0000000000 is a different path. Errors: BadPath. */
function assertNoSystemNode({ path, sequential }: Create): void {
  if (isSystemPath(path) && !(sequential && path === SYSTEM_PATH))
    throw new NuwaError('BadPath', `${path}: ${SYSTEM_PATH} is reserved for ZooKeeper clients, so no nodes can be created there`);
}

/**
 * Checks that the session belongs to the caller's key, so that another client that learned its id, for example from an ephemeral node, cannot use it.
 * Sessions of ZooKeeper clients, which have a password, are always refused. The owner never changes, so this server's state is enough to decide; only
 * an unknown session needs a linearizable read. Errors: NoSession, even for a foreign session, so that a caller whose key was replaced opens a new
 * one.
 */
export function assertOwnSession(nuwa: NuwaContext, session: string, caller: Caller): Promise<void> | undefined {
  // Without authentication, sessions have no owner to check.
  if (caller === NOBODY) return undefined;
  const known = nuwa.group.state.sessions.get(session);
  if (known) return assertOwn(known, caller);
  return readTree(nuwa, false, ({ sessions }) => {
    const found = sessions.get(session);
    if (!found) throw new NuwaError('NoSession', `session ${session} is unknown or expired`);
    assertOwn(found, caller);
  });
}

function assertOwn({ id, holder, password }: Session, caller: Caller): undefined {
  if (password !== undefined || (holder !== undefined && holder !== caller.key))
    throw new NuwaError('NoSession', `session ${id} does not belong to the key of ${caller.name}`);
}

/** The `holder` field of a new session: the fingerprint of the caller's key, if the caller is authenticated. */
export const holderOf = (caller: Caller): { holder?: string } => (caller === NOBODY ? {} : { holder: caller.key });

/** Submits a command to the Raft group, and resolves when it is applied. Errors: those of the tree; Unavailable; Unwritable (single server). */
export function submitCommand({ group, answers }: NuwaContext, command: Command): Promise<Done> {
  return new Promise((resolve, reject) => {
    group.submit(command, (reply) =>
      answers.schedule(() => {
        if (reply?.kind === 'done') resolve(reply);
        else if (reply)
          reject(new NuwaError(reply.code, reply.reason, { details: { revision: reply.revision, operation: reply.operation } }));
        else reject(noResultError(group));
      }),
    );
  });
}

/** Calls `read` with the tree once the read is linearizable, or at once with `stale`. */
export function readTree<Result>(
  { group, answers }: NuwaContext,
  stale: boolean | undefined,
  read: (state: TreeState) => Result,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    const ready = (ok: boolean): void => {
      if (!ok) return reject(noResultError(group));
      try {
        resolve(read(group.state));
      } catch (error) {
        reject(error);
      }
    };
    if (stale) answers.schedule(() => ready(true));
    else group.read((ok) => answers.schedule(() => ready(ok)));
  });
}

/** Errors: BadPath; NoNode, with the revision. */
export function findNode(state: TreeState, path: string): TreeNode {
  const node = nodeAt(state, path);
  if (node) return node;
  const { problem } = parsePath(path);
  if (problem) throw new NuwaError('BadPath', `${path}: ${problem}`);
  throw new NuwaError('NoNode', `${path} does not exist`, { details: { revision: state.revision } });
}

/** The error when the group gives no result. A single server that cannot write will not recover, so its clients get Unwritable, and stop. */
export function noResultError(group: Group): Error {
  if (!group.writable && group.alone) return new NuwaError('Unwritable', `${group.id} can no longer write its log`);
  return groupUnreachableError(group);
}

/** The error when the group is unreachable. A change may have been applied, but all calls are idempotent: `notRun` makes clients retry. */
export function groupUnreachableError(group: Group): Error {
  const reason = group.writable ? `${group.id} cannot reach its group` : `${group.id} can no longer write its log`;
  return new KuafuError('Unavailable', reason, { details: { notRun: true, leader: group.leader } });
}
