import { join } from 'node:path';
import { applyBatch } from '../../services/nuwa/core/tree/apply.ts';
import type { Change, Command } from '../../services/nuwa/core/tree/command.ts';
import type { TreeState } from '../../services/nuwa/core/tree/state.ts';
import { restoreServerFiles } from '../../services/nuwa/log/restore.ts';
import { loadSnapshot, readSnapshotMetadata, writeSnapshot } from '../../services/nuwa/log/snapshot-file.ts';
import { newNuwaServers, readNuwaServers, writeNuwaServers } from '../cluster/nuwa-servers.ts';
import { ensureHostCertificate, resolveTls } from '../cluster/tls.ts';
import { clusterLayoutOf } from '../directory/layout.ts';
import { removeTree } from '../directory/remove-tree.ts';
import { readSecureSettings, writeSecureSettings } from '../directory/secure-file.ts';
import { wantedOrFreePort } from '../setup/ports.ts';
import type { RestoreContext } from './restore-cluster.ts';
import { restoreNuwaServer } from './restore-nuwa-server.ts';
import { copyFromStore } from './write-stored.ts';

/** A step of a cluster's restore: writes the files of a new Nuwa group with as many servers as the old one. New ports keep the two groups apart. */
export async function restoreNuwa({ store, manifest, dir, scratch, secure }: RestoreContext): Promise<string> {
  const layout = clusterLayoutOf(dir);
  // Only a new group can switch to TLS, because its log has the members' addresses.
  if (secure && !readSecureSettings(layout)) {
    await ensureHostCertificate(layout, manifest.cluster);
    writeSecureSettings(layout, {});
  }
  const known = await readNuwaServers(layout.nuwaFile);
  const servers = await newNuwaServers(known ? { count: known.length } : {}, wantedOrFreePort);
  const scheme = resolveTls(layout, undefined) ? 'tls' : 'tcp';
  const members = servers.map(({ id, port }) => ({ id, address: `${scheme}://127.0.0.1:${port}` }));
  const [saved, ended] = ['saved.snapshot', 'ended.snapshot'];
  await copyFromStore(store, manifest.parts.nuwa.file, join(scratch, saved));
  await endSessions(join(scratch, saved), scratch, ended);
  const file = join(scratch, ended);
  const noBar = { add: () => {}, stop: () => {} };
  let revision = 0;
  for (const { id } of servers) {
    await removeTree(layout.dataOfNuwa(id));
    ({ revision } = await restoreNuwaServer(
      { restoreFiles: restoreServerFiles, snapshotMark: readSnapshotMetadata },
      { file, dir: layout.dataOfNuwa(id), members },
      () => noBar,
    ));
  }
  writeNuwaServers(layout.nuwaFile, servers);
  return `a new group of ${servers.length}, up to revision ${revision}`;
}

/**
 * Copies the snapshot `file` to `<dir>/<name>` with all sessions expired, as one more entry after the snapshot's Raft log position (`mark`).
 * Otherwise the original cluster's sessions and registered addresses would live on until their TTL, and for some seconds the new cluster would call
 * the old one, which may still run and accepts the same keys. `changesOf` gives further changes to the tree.
 */
export async function endSessions(
  file: string,
  dir: string,
  name: string,
  changesOf: (state: TreeState) => Change[] = () => [],
): Promise<void> {
  const { mark, state, events } = await loadSnapshot(file);
  const index = mark.index + 1;
  const closeCommands = [...state.sessions.keys()].sort().map((session): Command => ({ kind: 'closeSession', session, why: 'expired' }));
  const session = 'restore';
  const writes = changesOf(state).map((change): Command => ({ ...change, session, request: 0, settled: 0 }));
  const open: Command = { kind: 'openSession', session, ttlMs: 10_000, creator: session };
  const inSession: Command[] = writes.length > 0 ? [open, ...writes, { kind: 'closeSession', session, why: 'closed' }] : [];
  const applied = applyBatch(state, [...inSession, ...closeCommands], { index, nowMs: Date.now() });
  for (const { reply } of applied) if (reply.kind === 'refused') throw new Error(`Nuwa's tree cannot be adapted: ${reply.reason}`);
  const closeEvents = applied.flatMap((each) => each.events);
  await writeSnapshot(dir, name, { mark: { ...mark, index }, state, events: [...events, ...closeEvents] });
}
