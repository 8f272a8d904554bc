/**
 * Tests a backup: restores it into a temporary cluster and compares the result with what was saved: each table, each entry of Nuwa's tree, and each
 * byte of each file. Only storage runs there, no worker and no Tubo, so jobs in the backup do not continue. `set` is the backup's id.
 */

import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connectForBackup } from '../../services/archive/connect.ts';
import { BackupError, openStore, readLines } from '../../services/backup/client.ts';
import { isLeftOut, type Manifest } from '../../services/backup/core/manifest.ts';
import { silentLogger } from '../../services/base/log.ts';
import { sendSignal } from '../../services/base/process.ts';
import { quantity } from '../../services/base/units.ts';
import type { KuafuClient } from '../../services/kuafu/contract.ts';
import { joinCluster } from '../../services/nuwa/client.ts';
import type { NuwaClient } from '../../services/nuwa/contract.ts';
import { unpackBytes } from '../../services/nuwa/core/tree/bytes.ts';
import { nodeRows } from '../../services/nuwa/core/tree/snapshot.ts';
import { loadSnapshot } from '../../services/nuwa/log/snapshot-file.ts';
import { fsck, type ObjectStore, type SavedOutcome, type StoredChunk, saveChunks } from '../../services/pangu/client.ts';
import { openIdentity } from '../../services/zhongkui/client.ts';
import { ownDatabaseUrl } from '../cluster/database-url.ts';
import { deleteClusterData, startCluster, stopCluster } from '../cluster/launch.ts';
import { useCommandTls } from '../security/command-tls.ts';
import { ensureTemporalCli } from '../setup/temporal.ts';
import { EXIT_INTERRUPTED } from '../terminal/interrupt.ts';
import { chunksToSave } from './dump-database.ts';
import { type RestoreStep, restoreCluster } from './restore-cluster.ts';
import { copyFromStore } from './write-stored.ts';

export interface VerificationReport {
  set: string;
  tables: number;
  rows: number;
  /** Number of nodes in Nuwa's tree. */
  nodes: number;
  chunks: number;
  bytes: number;
  /** Empty if everything can be restored. */
  differences: string[];
}

const DIFFERENCES_MAX = 100;

/** Unsets the variables that name external servers, because those belong to the original cluster. */
const NO_EXTERNAL_SERVERS = { FEITIAN_DATABASE_URL: undefined, TEMPORAL_ADDRESS: undefined, TEMPORAL_NAMESPACE: undefined };

export async function verifyBackup(options: {
  from: string;
  set?: string | undefined;
  onStep?: (step: RestoreStep) => void;
}): Promise<VerificationReport> {
  // The temporary cluster needs it, and a host may lack it. That must show before the long restore.
  await ensureTemporalCli();
  const interrupted = new AbortController();
  let starting: Promise<unknown> = Promise.resolve();
  const dir = await createTemporaryDirectory(() => {
    interrupted.abort();
    return starting;
  });
  const step = async <T>(name: string, work: () => Promise<T>, detail: (result: T) => string): Promise<T> => {
    const startedMs = performance.now();
    const result = await work();
    options.onStep?.({ name, ms: Math.round(performance.now() - startedMs), detail: detail(result) });
    return result;
  };
  try {
    // Loading also compares each table with its fingerprint.
    const { manifest } = await restoreCluster({ ...options, dir, checkTables: true });
    const start = () => {
      const started = startCluster({ dir, storageOnly: true, attached: true, env: NO_EXTERNAL_SERVERS, signal: interrupted.signal });
      starting = started;
      return started;
    };
    const cluster = await step('start', start, () => 'storage only');
    try {
      const { info } = cluster;
      if (info.tls) await useCommandTls(info);
      const connection = await joinCluster({
        cluster: info.name,
        nuwa: info.nuwa.kuafu,
        creator: 'feitian',
        identity: await openIdentity(info.admin.keyFile, { watch: false }),
        log: silentLogger,
      });
      try {
        const found = {
          from: options.from,
          manifest,
          dir,
          kuafu: connection.kuafu,
          nuwa: connection.nuwa,
          databaseUrl: await ownDatabaseUrl(dir, info),
        };
        const tree = await step(
          'compare nuwa',
          () => compareTree(found),
          ({ nodes }) => quantity(nodes, 'node'),
        );
        const files = await step(
          'compare files',
          () => compareFiles(found),
          ({ chunks }) => quantity(chunks, 'chunk'),
        );
        const { tables } = manifest.parts.postgres;
        return {
          set: manifest.set,
          tables: tables.length,
          rows: tables.reduce((sum, { rows }) => sum + rows, 0),
          nodes: tree.nodes,
          chunks: files.chunks,
          bytes: files.bytes,
          differences: [...tree.differences, ...files.differences].slice(0, DIFFERENCES_MAX),
        };
      } finally {
        await connection.leave();
      }
    } finally {
      await cluster.stop();
    }
  } finally {
    await remove(dir);
  }
}

const PREFIX = 'feitian-verify-';

/**
 * Creates the temporary cluster's directory. It will hold the cluster's keys, so it is removed on interrupt, and leftovers of killed processes are
 * removed first. `abortStart` stops a cluster that is still starting, which would recreate the directory, and resolves when it has stopped.
 */
async function createTemporaryDirectory(abortStart: () => Promise<unknown>): Promise<string> {
  for (const name of await readdir(tmpdir())) {
    const pid = name.startsWith(PREFIX) ? Number.parseInt(name.slice(PREFIX.length), 10) : Number.NaN;
    if (pid > 0 && !sendSignal(pid, 0)) await remove(join(tmpdir(), name));
  }
  const dir = await mkdtemp(join(tmpdir(), `${PREFIX}${process.pid}-`));
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.once(signal, () => {
      console.error('removing the temporary cluster …');
      void abortStart()
        .catch(() => {})
        .then(() => remove(dir))
        .finally(() => process.exit(EXIT_INTERRUPTED));
    });
  return dir;
}

async function remove(dir: string): Promise<void> {
  await stopCluster(dir).catch(() => {});
  await deleteClusterData(dir).catch(() => {});
  await rm(dir, { recursive: true, force: true, maxRetries: 5 });
}

interface RestoredCluster {
  from: string;
  manifest: Manifest;
  dir: string;
  kuafu: KuafuClient;
  nuwa: NuwaClient;
  databaseUrl: string;
}

/** Compares Nuwa's tree with the saved snapshot. Skips ephemeral, container and TTL nodes, and values that the running servers have changed. */
async function compareTree({ from, manifest, dir, nuwa }: RestoredCluster): Promise<{ nodes: number; differences: string[] }> {
  const file = join(dir, 'nuwa', 'compared.snapshot');
  await copyFromStore(openStore(from), manifest.parts.nuwa.file, file);
  const { state } = await loadSnapshot(file);
  const differences: string[] = [];
  let nodes = 0;
  for (const [path, value, , , , , , , ephemeralOwner, , , , container, ttlMs] of nodeRows(state)) {
    if (ephemeralOwner !== null || container || ttlMs !== null) continue;
    nodes++;
    const restoredNode = await nuwa.get(path).catch(() => undefined);
    if (!restoredNode) differences.push(`Nuwa has no ${path}`);
    else if (restoredNode.modifyRevision <= state.revision && !Buffer.from(restoredNode.value).equals(unpackBytes(value)))
      differences.push(`Nuwa has another value at ${path}`);
  }
  return { nodes, differences };
}

/** A store that discards its input, so that chunks can be read as in a backup just for their checksums. */
const NULL_STORE: ObjectStore = {
  put: async (_name, content) => {
    for await (const _ of content);
  },
  get: (name) => ({ [Symbol.asyncIterator]: () => ({ next: () => Promise.reject(new BackupError('NotStored', `${name} is not kept`)) }) }),
};

async function compareFiles({
  from,
  manifest,
  kuafu,
  databaseUrl,
}: RestoredCluster): Promise<{ chunks: number; bytes: number; differences: string[] }> {
  const { files } = manifest.parts;
  const found = { chunks: 0, bytes: 0, differences: [] as string[] };
  if (isLeftOut(files)) return found;
  const saved = new Map<string, Pick<StoredChunk, 'length' | 'crc32c'>>();
  for (const index of files.indexes)
    for await (const { chunk, length, crc32c } of readLines<StoredChunk>(openStore(from), index)) saved.set(chunk, { length, crc32c });
  const client = connectForBackup(databaseUrl);
  const failed: Extract<SavedOutcome, { outcome: 'failed' }>[] = [];
  try {
    for await (const read of saveChunks({ kuafu, cluster: manifest.cluster, chunks: chunksToSave(client), store: NULL_STORE })) {
      if (read.outcome === 'failed') {
        failed.push(read);
        continue;
      }
      const { chunk, length, crc32c } = read.stored;
      const expected = saved.get(chunk);
      found.chunks++;
      found.bytes += length;
      if (expected?.length !== length || expected.crc32c !== crc32c) found.differences.push(`chunk ${chunk} differs from what was saved`);
    }
    // The restored cluster also deletes the chunks of removed directories gradually, so a chunk without a row is not a difference.
    for (const { chunk, reason } of failed)
      if ((await client`select from pangu.chunks where id = ${chunk}`).length > 0) found.differences.push(reason);
  } finally {
    await client.end({ timeout: 5 });
  }
  const { problems } = await fsck(kuafu, manifest.cluster);
  for (const { severity, kind, path } of problems) if (severity === 'error') found.differences.push(`${path}: ${kind}`);
  return found;
}
