import { hasCode } from '../../base/errors.ts';
import type { ServiceHandlers } from '../../kuafu/contract.ts';
import { NuwaError, type nuwaService } from '../contract.ts';
import { viewChildren, viewNode } from '../core/tree/read.ts';
import { changeMembers } from './change-members.ts';
import {
  assertOwnSession,
  findNode,
  groupUnreachableError,
  holderOf,
  type NuwaContext,
  readTree,
  submitCommand,
  submitWrite,
} from './context.ts';
import { pollHandler } from './poll.ts';
import { readableBelow } from './readable-below.ts';
import { statusHandler } from './status.ts';

/** Size of one page of a listing: half of Kuafu's limit for a body, because the caller decodes it on its event loop. */
const PAGE_BYTES_MAX = 4 * 1024 * 1024;

/** The RPC handlers of the `nuwa` service. The longer ones have their own files. `holderOf` ties a new session to the caller's key. */
export function createNuwaHandlers(nuwa: NuwaContext): ServiceHandlers<typeof nuwaService> {
  const { group } = nuwa;
  return {
    async openSession({ session, ttlMs, creator }, { caller }) {
      const { revision } = await submitCommand(nuwa, { kind: 'openSession', session, ttlMs, creator, ...holderOf(caller) });
      return { revision, servers: nuwa.announcedServers?.() };
    },
    async keepAlive({ session }, { caller }) {
      const pendingCheck = assertOwnSession(nuwa, session, caller);
      if (pendingCheck) await pendingCheck;
      return await new Promise((resolve, reject) => {
        group.keepAlive(session, (lives) => {
          if (lives) resolve({ revision: group.state.revision, servers: nuwa.announcedServers?.() });
          else
            reject(
              lives === undefined ? groupUnreachableError(group) : new NuwaError('NoSession', `session ${session} is unknown or expired`),
            );
        });
      });
    },
    async closeSession({ session }, { caller }) {
      try {
        await assertOwnSession(nuwa, session, caller);
      } catch (error) {
        // Closing a session that no longer exists succeeds, whoever owned it.
        if (hasCode(error, 'NoSession') && !group.state.sessions.has(session)) return { revision: group.state.revision };
        throw error;
      }
      const { revision } = await submitCommand(nuwa, { kind: 'closeSession', session, why: 'closed' });
      return { revision };
    },
    async create(request, { caller }) {
      const { path, revision } = await submitWrite(nuwa, { kind: 'create', ...request }, caller);
      return { path: path!, revision };
    },
    async set(request, { caller }) {
      const { version, revision } = await submitWrite(nuwa, { kind: 'set', ...request }, caller);
      return { version: version!, revision };
    },
    async delete(request, { caller }) {
      const { revision } = await submitWrite(nuwa, { kind: 'delete', ...request }, caller);
      return { revision };
    },
    async transact({ operations, ...id }, { caller }) {
      const { revision, results } = await submitWrite(nuwa, { kind: 'transaction', ...id, operations }, caller);
      return { revision, results: (results ?? []).map(({ path, version }) => ({ path, version })) };
    },
    get: ({ path, stale }) => readTree(nuwa, stale, (state) => ({ node: viewNode(path, findNode(state, path)), revision: state.revision })),
    list: ({ path, after, limit, stale }, { caller }) =>
      readTree(nuwa, stale, (state) => {
        const page = viewChildren(path, findNode(state, path), after, PAGE_BYTES_MAX, limit);
        return { ...page, children: readableBelow(path, page.children, caller, nuwa.cluster), revision: state.revision };
      }),
    poll: pollHandler(nuwa),
    status: statusHandler(nuwa),
    changeMembers: changeMembers(nuwa),
    async transferLeadership({ to }) {
      await group.transferLeadership(to);
      return { leader: to };
    },
    async snapshot({ fresh }) {
      if (fresh && group.snapshots.newest().index < group.state.index) await group.snapshots.make();
      return group.snapshots.newest();
    },
    async readSnapshot({ index, offset, bytes }) {
      const piece = await group.snapshots.read(index, offset, bytes);
      if (!piece) throw new NuwaError('Compacted', `the snapshot up to ${index} has been deleted`);
      return { body: { bytes: piece.length }, attachment: piece };
    },
  };
}
