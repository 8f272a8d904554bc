/**
 * Creates a cluster's directory from a backup, ready for `feitian up`. Every file is verified against its checksum while it is read. A backup's id is
 * called `set`, and its manifest lists its contents.
 *
 * Each finished step is recorded. An interrupted restore repeats its current step and continues from there. Until everything is done, `feitian up`
 * refuses the directory.
 *
 * The new cluster is independent of the original's processes: Nuwa is a new group with its own ports, and its fencing tokens are higher than all old
 * ones. Its schedules and workflows are paused, because the original may still run them. So is the expiry of objects and items (`expiryPaused`).
 */

import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { assertStore, BackupError, findSets, openStore } from '../../services/backup/client.ts';
import type { BackupStore } from '../../services/backup/contract.ts';
import { isLeftOut, type Manifest } from '../../services/backup/core/manifest.ts';
import { lockHolder } from '../../services/base/file-lock.ts';
import { shellWord } from '../../services/base/shell-words.ts';
import { quantity } from '../../services/base/units.ts';
import { acceptPartsAtNextStart } from '../cluster/check-parts.ts';
import { TEMPORAL_FILES } from '../cluster/copy-temporal.ts';
import { keepOutOfGit } from '../cluster/ignore-file.ts';
import { classifyEntries } from '../cluster/own-entries.ts';
import { migrateDatabase } from '../database.ts';
import { clusterLayoutOf } from '../directory/layout.ts';
import { isMountPoint, listDirectory } from '../directory/mount-point.ts';
import { writePrivateFile } from '../directory/private-file.ts';
import { removeTree } from '../directory/remove-tree.ts';
import { RESTORING_DIR, writeRestoreRecord } from '../directory/restored-file.ts';
import { hasHandWrittenClusterFile } from '../directory/written-by-hand.ts';
import { ClusterError } from '../errors.ts';
import { removeLinkedPostgresData } from '../postgres/embedded/data-directory.ts';
import { pinNamespace } from '../temporal-server/dev-server.ts';
import { describeRestored, planPointInTimeRestore, restoreToPointInTime } from './archive/restore.ts';
import { assertNoTables, loadDatabase } from './load-database.ts';
import { type PauseOutcome, pauseWork } from './pause-work.ts';
import { restoreFiles } from './restore-files.ts';
import { restoreNuwa } from './restore-nuwa.ts';
import { withRestoreDatabase } from './scratch-postgres.ts';
import { unpackTemporalFiles, withScratchTemporal } from './scratch-temporal.ts';
import { checkTemporalDump } from './temporal-dump.ts';
import { copyFromStore } from './write-stored.ts';

export interface RestoreOptions {
  /** Location of the backup store. */
  from: string;
  /** Id of the backup. @default the newest finished backup */
  set?: string | undefined;
  /** Directory of the new cluster; empty or missing. */
  dir: string;
  /** Target time: restore the database from its WAL archive to this point, and everything else from the newest earlier backup. */
  targetTime?: number | 'latest' | undefined;
  /** Use this Postgres instead of the cluster's own. `feitian up` also needs it, in FEITIAN_DATABASE_URL. */
  databaseUrl?: string | undefined;
  /** Read the tables again after loading and compare them, to verify a backup. Only then may it be a backup of hosts. @default false */
  checkTables?: boolean;
  /** Continue without chunks that are damaged in the backup. @default false: that is an error */
  skipDamaged?: boolean;
  /** Make the new cluster secure, even if the original was not. @default false */
  secure?: boolean | undefined;
  onStep?: (step: RestoreStep) => void;
  /** Called regularly while files are copied, which takes longest. */
  onChunks?: (done: number, all: number) => void;
}

export interface RestoreStep {
  name: string;
  ms: number;
  detail: string;
}

export interface RestoreContext
  extends Pick<RestoreOptions, 'dir' | 'databaseUrl' | 'checkTables' | 'skipDamaged' | 'secure' | 'targetTime' | 'onChunks'> {
  store: BackupStore;
  manifest: Manifest;
  scratch: string;
}

/**
 * The steps of a restore, in order. Files come after the database, because the database determines which node gets which chunks. Each step first
 * removes what an interrupted run of it left, and returns a description of what it did.
 */
const STEPS: Record<string, (context: RestoreContext) => Promise<string>> = {
  configuration: restoreConfiguration,
  nuwa: restoreNuwa,
  temporal: restoreTemporal,
  postgres: restoreDatabase,
  files: restoreFiles,
};

/** File in the scratch directory that lists what the `temporal` step paused, for the run that finishes the restore. */
const PAUSED_FILE = 'paused.json';

const stateSchema = z.object({ set: z.string(), done: z.array(z.string()) });

/** Errors: BadConfig (the directory is in use), BadStore, Damaged. */
export async function restoreCluster(options: RestoreOptions): Promise<{ manifest: Manifest; paused: PauseOutcome | undefined }> {
  const { from, set, dir, onStep, targetTime, databaseUrl } = options;
  const store = openStore(from);
  const manifest = await chooseBackup(store, set, targetTime);
  if ('databases' in manifest.parts.temporal && !options.checkTables)
    throw new ClusterError(
      'BadConfig',
      `this is a backup of hosts, whose workflows a local cluster cannot read. Restore it on one host or more: feitian init --address IP --restore ${shellWord(from)}`,
    );
  if (targetTime !== undefined) {
    if (databaseUrl !== undefined)
      throw new ClusterError('BadConfig', "a point-in-time restore works only with the cluster's own database");
    await planPointInTimeRestore({ store, cluster: manifest.cluster, targetTime });
  }
  const scratch = join(dir, RESTORING_DIR);
  const stateFile = join(scratch, 'state.json');
  const what = `${manifest.set}${targetTime === undefined ? '' : `, database of ${targetTime}`}${options.secure ? ', secure' : ''}`;
  const state = { set: what, done: await doneSteps(dir, stateFile, what) };
  if (databaseUrl !== undefined && !state.done.includes('postgres')) await assertNoTables(databaseUrl);
  await mkdir(scratch, { recursive: true, mode: 0o700 });
  for (const [name, step] of Object.entries(STEPS)) {
    if (state.done.includes(name)) continue;
    const startedMs = performance.now();
    const detail = await step({ ...options, store, manifest, scratch });
    state.done.push(name);
    writePrivateFile(stateFile, JSON.stringify(state));
    onStep?.({ name, ms: Math.round(performance.now() - startedMs), detail });
  }
  // The next start accepts all restored data as it is, and gives it a new storage id, because the copy may run next to the original.
  acceptPartsAtNextStart(clusterLayoutOf(dir));
  const paused: PauseOutcome | undefined = await readFile(join(scratch, PAUSED_FILE), 'utf8').then(JSON.parse, () => undefined);
  const usesWorkflowPause = paused !== undefined && paused.workflows.length > 0;
  await writeRestoreRecord(dir, { set: manifest.set, from, at: new Date().toISOString(), expiryPaused: true, usesWorkflowPause });
  await rm(scratch, { recursive: true, force: true });
  return { manifest, paused };
}

/** Finds the named backup, or else the newest. Ignores backups whose database dump is newer than `takenByMs`. Errors: BadStore. */
export async function chooseBackup(
  store: BackupStore,
  set: string | undefined,
  takenByMs: number | 'latest' = 'latest',
): Promise<Manifest> {
  await assertStore(store);
  const all = (await findSets(store)).flatMap(({ manifest }) => manifest ?? []);
  const finished = all.filter(({ parts }) => takenByMs === 'latest' || Date.parse(parts.postgres.takenAt) <= takenByMs);
  const found = set === undefined ? finished.at(-1) : finished.find((manifest) => manifest.set === set);
  if (found) return found;
  const names = finished.map((manifest) => manifest.set).join(', ');
  throw new BackupError(
    'BadStore',
    set === undefined
      ? `${store.location} has no finished backup${all.length > 0 ? ' from before that time' : ''}`
      : `${store.location} has no finished backup ${set}; it has ${names || 'none'}`,
  );
}

/** The finished steps of an interrupted restore of the same backup. Errors: BadConfig, if the directory has anything else in it. */
async function doneSteps(dir: string, stateFile: string, set: string): Promise<string[]> {
  const all = await listDirectory(dir).catch((error: Error) => {
    throw new ClusterError('BadConfig', `${dir} cannot be used: ${error.message}`, { cause: error });
  });
  const names: string[] = [];
  for (const name of all) if (!(await isEmptyDisk(join(dir, name)))) names.push(name);
  if (names.length === 0) return [];
  if (!names.includes(RESTORING_DIR)) {
    const what = classifyEntries(names).hasCluster ? 'has a cluster' : `is not empty (${names[0]})`;
    throw new ClusterError('BadConfig', `${dir} ${what}: restore the backup into an empty directory`);
  }
  const text = await readFile(stateFile, 'utf8').catch(() => undefined);
  const state = text === undefined ? undefined : stateSchema.parse(JSON.parse(text));
  if (state?.set === set) return state.done;
  // The interrupted restore was of another backup, or had hardly started, so start again.
  await removeLinkedPostgresData(join(dir, 'postgres'));
  for (const name of names) await removeTree(join(dir, name));
  return [];
}

/** An operator may have mounted empty disks for parts of the new cluster. */
const isEmptyDisk = async (path: string): Promise<boolean> => (await isMountPoint(path)) && (await listDirectory(path)).length === 0;

export async function restoreConfiguration({ store, manifest, dir, scratch }: RestoreContext): Promise<string> {
  const { configuration } = manifest.parts;
  await keepOutOfGit(dir);
  for (const path of [clusterLayoutOf(dir).logs, clusterLayoutOf(dir).keys]) await mkdir(path, { recursive: true, mode: 0o700 });
  if (isLeftOut(configuration)) return `new keys will be made: ${configuration.leftOut}`;
  const { extract } = await import('tar');
  const archive = join(scratch, 'configuration.tar.gz');
  await copyFromStore(store, configuration.file, archive);
  for (const path of configuration.paths) await removeTree(join(dir, path));
  await extract({ file: archive, cwd: dir, strict: true });
  return configuration.paths.join(', ');
}

async function restoreTemporal({ store, manifest, dir, scratch }: RestoreContext): Promise<string> {
  const { temporal } = manifest.parts;
  const home = join(dir, 'temporal');
  await removeTree(home);
  if (isLeftOut(temporal)) return temporal.leftOut;
  if ('databases' in temporal) return await checkTemporalDump(store, temporal);
  await mkdir(home, { recursive: true, mode: 0o700 });
  // A directory with a new name, because the server of a killed restore may still be closing its files.
  const work = await mkdtemp(join(home, 'restoring-'));
  await unpackTemporalFiles(store, temporal.files, work);
  // This host's clock can be behind the original's.
  const startedAtMs = Math.max(Date.now(), Date.parse(manifest.endedAt));
  const paused = await withScratchTemporal(work, clusterLayoutOf(dir).logOf('temporal'), (client) => {
    pinNamespace(join(home, 'namespace'), client.options.namespace);
    return pauseWork(client, startedAtMs);
  });
  for (const name of TEMPORAL_FILES) if (existsSync(join(work, name))) await rename(join(work, name), join(home, name));
  await rm(work, { recursive: true });
  writePrivateFile(join(scratch, PAUSED_FILE), JSON.stringify(paused));
  return `${quantity(paused.schedules.length, 'schedule')} and ${quantity(paused.workflows.length, 'workflow')} paused`;
}

async function restoreDatabase({ store, manifest, dir, databaseUrl, checkTables = false, targetTime }: RestoreContext): Promise<string> {
  const { postgres } = manifest.parts;
  if (databaseUrl === undefined) {
    const path = join(dir, 'postgres');
    await removeLinkedPostgresData(path);
    await removeTree(path);
  }
  if (targetTime !== undefined) {
    const restored = await restoreToPointInTime({ clusterDir: dir, store, cluster: manifest.cluster, targetTime });
    // The target time can predate an upgrade, and the next step needs the current schema.
    await withRestoreDatabase({ dir, databaseUrl }, migrateDatabase);
    return describeRestored(restored);
  }
  await withRestoreDatabase({ dir, databaseUrl }, (url) => loadDatabase(url, store, postgres, { checkTables }));
  const rows = postgres.tables.reduce((sum, { rows }) => sum + rows, 0);
  return `${quantity(postgres.tables.length, 'table')}, ${quantity(rows, 'row')}${databaseUrl === undefined ? '' : ', into the database of FEITIAN_DATABASE_URL'}`;
}

/**
 * Restores only the database, into a stopped cluster that has lost it. The disks stay as they are. Start it with `feitian up --accept postgres`.
 * Errors: BadConfig, if the cluster still has a database.
 */
export async function restoreLostDatabase({ from, set, dir }: Pick<RestoreOptions, 'from' | 'set' | 'dir'>): Promise<Manifest> {
  const layout = clusterLayoutOf(dir);
  if (hasHandWrittenClusterFile(dir))
    throw new ClusterError(
      'BadConfig',
      `${layout.clusterFile} describes a cluster that was not started with "feitian up", so its database is elsewhere`,
    );
  if (!classifyEntries(await readdir(dir).catch(() => [])).hasCluster) throw new ClusterError('BadConfig', `${dir} has no cluster`);
  if (await lockHolder(layout.lockFile))
    throw new ClusterError('BadConfig', `the cluster in ${dir} is running; stop it first with: feitian down`);
  const path = join(dir, 'postgres');
  const unfinished = join(dir, RESTORING_DIR);
  const isLost = (await listDirectory(path).catch(() => [])).length === 0 || existsSync(unfinished);
  if (!isLost) throw new ClusterError('BadConfig', `${path} has a database; if it is damaged, move it away first`);
  const store = openStore(from);
  const manifest = await chooseBackup(store, set);
  await mkdir(unfinished, { recursive: true, mode: 0o700 });
  await restoreDatabase({ store, manifest, dir, databaseUrl: undefined, scratch: unfinished });
  await rm(unfinished, { recursive: true, force: true });
  return manifest;
}
