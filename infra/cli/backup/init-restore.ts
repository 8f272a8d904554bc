/** `feitian init --restore`. The command does the work, and not the agent, because it has the user's credentials and terminal. */
import { rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { openStore, storeAddress } from '../../../services/backup/client.ts';
import { isLeftOut } from '../../../services/backup/core/manifest.ts';
import { messageOf } from '../../../services/base/errors.ts';
import { acquireLock } from '../../../services/base/file-lock.ts';
import { replaceFile } from '../../../services/base/replace-file.ts';
import { chooseBackup, type RestoreContext } from '../../backup/restore-cluster.ts';
import { clearPostgresVariables } from '../../directory/foreign-settings.ts';
import { type Host, readHost } from '../../directory/host-file.ts';
import { RESTORING_DIR, readRestoreRecord, writeRestoreRecord } from '../../directory/restored-file.ts';
import { restoreData, restoreKeysAndNuwa } from '../../hosts/backup/restore-host.ts';
import { type RestoredWork, readRestoreState } from '../../hosts/backup/restore-state.ts';
import { databaseUrl } from '../../postgres/on-host.ts';
import { withSql } from '../../temporal-server/setup-lock.ts';
import { say, UsageError } from '../../terminal/action.ts';
import { formatCount, quantity } from '../../terminal/units.ts';
import { printRestoreStep } from '../shared/step-line.ts';
import { describeExpiry, describePaused } from './paused-view.ts';

const POSTGRES_MS_MAX = 10 * 60_000;

export interface RestoreFlags {
  dir: string;
  name?: string;
  backup?: string;
  skipDamaged?: boolean;
}

export interface HostRestore {
  cluster: string;
  /** Runs before the cluster's keys are created. */
  begin(host: Host): Promise<void>;
  /** Runs while the agent starts. */
  finish(host: Host): Promise<void>;
}

/** Chooses the backup. @returns undefined if an earlier command has finished this restore */
export async function planRestore(location: string, flags: RestoreFlags): Promise<HostRestore | undefined> {
  const [from, dir] = [storeAddress(location), resolve(flags.dir)];
  const scratch = join(dir, RESTORING_DIR);
  let set = flags.backup;
  if (readHost(dir)) {
    const finished = await readRestoreRecord(dir);
    const begun = finished ?? (await readRestoreState(dir));
    if (!begun || (set ?? begun.set) !== begun.set || (finished && finished.from !== from))
      throw new UsageError(`${dir} already has a host${begun ? `, from the backup ${begun.set}` : ''}; restore on an empty host`);
    if (finished) return void (await rm(scratch, { recursive: true, force: true }));
    set = begun.set;
  }
  const store = openStore(from);
  const manifest = await chooseBackup(store, set);
  const { cluster } = manifest;
  if ((flags.name ?? cluster) !== cluster)
    throw new UsageError(`a restored cluster keeps its name, ${cluster}, because all keys contain it; leave out --name`);
  const onChunks = (done: number, all: number): void => say(`  files: ${formatCount(done)} of ${quantity(all, 'chunk')}`);
  const context: RestoreContext = { store, manifest, dir, scratch, skipDamaged: flags.skipDamaged, onChunks };
  return { cluster, begin: (host) => restoreKeysAndNuwa(host, context), finish: (host) => finish(host, context, from) };
}

async function finish(host: Host, context: RestoreContext, from: string): Promise<void> {
  const { dir, scratch, manifest } = context;
  const lock = await acquireLock(join(dir, 'restore.lock'));
  if (!lock.acquired) throw new Error(`process ${lock.holder.pid} is already restoring into ${dir}`);
  say(`restoring the backup ${manifest.set}; after an error or an interruption, run the same command again`);
  clearPostgresVariables();
  await awaitPostgres(host);
  const report = describeRestore(context, await restoreData(host, context, printRestoreStep));
  await replaceFile(join(dir, 'restored.txt'), `${report}\n`);
  say(report);
  await writeRestoreRecord(dir, { set: manifest.set, from, at: new Date().toISOString(), expiryPaused: true });
  await rm(scratch, { recursive: true });
}

async function awaitPostgres(host: Host): Promise<void> {
  for (const untilMs = performance.now() + POSTGRES_MS_MAX; ; await delay(500)) {
    try {
      return void (await withSql(databaseUrl(host), (sql) => sql`select`));
    } catch (cause) {
      if (performance.now() > untilMs) throw new Error(`Postgres did not start (${messageOf(cause)}); see ${host.layout.logs}`, { cause });
    }
  }
}

function describeRestore({ dir, manifest: { cluster, parts } }: RestoreContext, work: RestoredWork): string {
  const notMoved = [
    ...work.notMoved,
    ...(isLeftOut(parts.files) ? ['the bytes of files, which are not in this backup'] : []),
    ...(isLeftOut(parts.configuration) ? ['keys, which are not in this backup. Give your users new ones'] : []),
    'the nodes with their labels and options, your own certificate, and alert recipients. Set them again',
    ...('databases' in parts.temporal ? [] : ['the archive for point-in-time recovery, which a cluster of hosts does not have']),
  ];
  return [
    `The cluster ${cluster} is restored as it was at ${parts.postgres.takenAt}. Files have one replica until more hosts join.`,
    'The original may still run, so services, guests and databases stay down until you start them.',
    'A database comes back with "feitian rds remove NAME --force" and "feitian rds restore NAME --to latest".',
    'Keys that were revoked after the backup are valid again; revoke them again.',
    ...describePaused(work, dir),
    describeExpiry(dir),
    'Not restored:',
    ...notMoved.map((each) => `- ${each}`),
  ].join('\n');
}
