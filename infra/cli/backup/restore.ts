import { basename, join, resolve } from 'node:path';
import type { Command } from 'commander';
import { openStore, storeAddress } from '../../../services/backup/client.ts';
import { isLeftOut } from '../../../services/backup/core/manifest.ts';
import { ignoreErrno } from '../../../services/base/errno.ts';
import { replaceFile } from '../../../services/base/replace-file.ts';
import { shellWord } from '../../../services/base/shell-words.ts';
import { parseTargetTime, TARGET_TIME_EXAMPLES } from '../../backup/archive/parse-target-time.ts';
import { describeRestored, restoreToPointInTime } from '../../backup/archive/restore.ts';
import { loadTableBeside } from '../../backup/load-table.ts';
import { chooseBackup, restoreCluster, restoreLostDatabase } from '../../backup/restore-cluster.ts';
import { restoreFile } from '../../backup/restore-file.ts';
import { ownDatabaseUrl } from '../../cluster/database-url.ts';
import { readClusterFile } from '../../connect/cluster.ts';
import { controlOf, readHost } from '../../directory/host-file.ts';
import { UsageError } from '../../terminal/action.ts';
import { type ResultWithText, resultWithText, textOf, type VerbOptions } from '../../terminal/answer.ts';
import { formatBytes, formatCount, quantity } from '../../terminal/units.ts';
import { requiresOption } from '../shared/requires-option.ts';
import { printRestoreStep } from '../shared/step-line.ts';
import { clusterCreatingVerb } from '../shared/verb.ts';
import { describeExpiry, describePaused } from './paused-view.ts';

interface RestoreFlags extends VerbOptions {
  backup?: string;
  skipDamaged?: true;
  table?: string;
  as?: string;
  file?: string;
  to?: string;
  database?: true;
  secure?: true;
}

const TEMPORAL_WARNING =
  "Temporal is not in this backup. If you restore its database too, pause its schedules and workflows before this cluster's workers start.";

/** `feitian restore`: needs only the backup, nothing of the old cluster. `set` is a backup's id. */
export function register(program: Command): void {
  clusterCreatingVerb(
    program,
    'restore <store>',
    'restore a whole cluster into an empty directory, or only a file, a table or the database',
    'feitian restore /backups --dir new-cluster && feitian up --dir new-cluster',
  )
    .option('--backup <id>', 'restore this backup (default: the newest; list them with `feitian backup <store> --list`)')
    .option('--secure', 'make the new cluster secure, even if the original was not')
    .option('--skip-damaged', 'continue without file chunks that are damaged in the backup')
    .option(
      '--table <schema.table>',
      'restore only this table, into the running cluster, as restored.<schema>_<table>; the table in use stays as it is',
    )
    .option('--as <name>', 'with --table: name the restored table restored.<name>')
    .option('--file <path>', 'restore only this file, into the current directory')
    .option(
      '--to <file or time>',
      `with --file: path to write it to. Otherwise: restore the database from its archive, as it was at this point in time: ${TARGET_TIME_EXAMPLES}`,
    )
    .option('--database', 'restore only the database, into a stopped cluster that has lost it')
    .hook('preAction', requiresOption('--table', '--as'))
    .addHelpText(
      'after',
      `
After an interruption, run the same command again to continue. If FEITIAN_DATABASE_URL is set, the tables go into that database, which must be empty; set it for "feitian up" too.
To restore into a cluster of hosts, use "feitian init --restore".`,
    )
    .answer(restore, textOf);
}

async function restore(location: string, flags: RestoreFlags): Promise<ResultWithText> {
  const from = storeAddress(location);
  if (flags.secure && (flags.table ?? flags.file ?? flags.database)) throw new UsageError('--secure is for the restore of a whole cluster');
  if (flags.table !== undefined) return await restoreTable(from, flags.table, flags);
  if (flags.file !== undefined) return await restoreOneFile(from, flags.file, flags);
  if (readHost(flags.dir))
    throw new UsageError(
      `${flags.dir} belongs to a cluster of hosts, into which only --file and --table restore. A lost copy of its database comes back from the other control hosts. To restore everything, run on an empty host: feitian init --address IP --restore ${shellWord(from)}`,
    );
  const restoreTime = flags.to === undefined ? undefined : parseRestoreTime(flags.to);
  if (flags.database && process.env.FEITIAN_DATABASE_URL)
    throw new UsageError(
      "--database restores the database in the cluster's own directory, and FEITIAN_DATABASE_URL names another one. Unset it if this cluster has its own; else restore that database with its own tools, or a whole cluster into a new directory",
    );
  if (flags.database)
    return restoreTime === undefined ? await restoreDatabase(from, flags) : await restoreDatabaseToTime(from, restoreTime, flags);
  const { dir, backup, skipDamaged = false } = flags;
  const { manifest, paused } = await restoreCluster({
    from,
    set: backup,
    dir: resolve(dir),
    skipDamaged,
    secure: flags.secure,
    targetTime: restoreTime,
    databaseUrl: process.env.FEITIAN_DATABASE_URL || undefined,
    onChunks: (done, all) => process.stderr.write(`  files: ${formatCount(done)} of ${quantity(all, 'chunk')}\n`),
    onStep: printRestoreStep,
  });
  const { set, cluster, endedAt, parts } = manifest;
  const asOf = restoreTime === undefined ? parts.postgres.takenAt : flags.to;
  const name = isLeftOut(parts.configuration) ? ` --name ${cluster}` : '';
  const text = [
    `${resolve(dir)}: the cluster ${cluster} as it was at ${asOf}. To start it:`,
    `  feitian up --dir ${shellWord(dir)}${name}`,
  ];
  if (isLeftOut(parts.files))
    text.push(`The bytes of files are not in this backup (${parts.files.leftOut}): the cluster only has their names.`);
  const unpausable = (paused?.unpausable ?? []).map(
    (id) => `${id} is terminated, because Temporal could not pause it. If you need it, start it again with the input from its history`,
  );
  text.push(
    'The original may still run, so services, guests and databases stay down until you start them.',
    ...(paused ? describePaused(paused, dir) : [TEMPORAL_WARNING]),
    'Keys that were revoked after the backup are valid again; revoke them again.',
    ...unpausable,
    describeExpiry(dir),
  );
  return resultWithText(text.join('\n'), { dir: resolve(dir), set, cluster, endedAt, paused });
}

async function restoreTable(from: string, table: string, { dir, backup, as }: RestoreFlags): Promise<ResultWithText> {
  const store = openStore(from);
  const manifest = await chooseBackup(store, backup);
  const { tables } = manifest.parts.postgres;
  const found = tables.find(({ schema, name }) => `${schema}.${name}` === table);
  if (!found)
    throw new UsageError(`the backup has no table ${table}; it has ${tables.map(({ schema, name }) => `${schema}.${name}`).join(', ')}`);
  const target = await loadTableBeside(await runningDatabaseUrl(dir), store, found, as);
  const text = `${target}: ${quantity(found.rows, 'row')} of ${table} as they were at ${manifest.parts.postgres.takenAt}`;
  return resultWithText(text, { set: manifest.set, table: target, rows: found.rows });
}

async function runningDatabaseUrl(dir: string): Promise<string> {
  const cluster = await readClusterFile(dir);
  const host = readHost(dir);
  if (host && controlOf(host)) {
    const url = (await import('../../postgres/on-host.ts')).databaseUrl(host);
    // The operator needs psql next, and a host otherwise derives the password from a key.
    await replaceFile(join(host.layout.keys, 'postgres-password'), `${new URL(url).password}\n`, { mode: 0o600 });
    return url;
  }
  if (cluster.hosts) throw new UsageError(`only a control host reaches the database; run this on ${cluster.hosts.join(' or ')}`);
  // An external database has no password among the cluster's keys.
  return (await ownDatabaseUrl(dir, cluster).catch(ignoreErrno('ENOENT'))) ?? cluster.postgres.url;
}

async function restoreOneFile(from: string, path: string, { backup, to }: RestoreFlags): Promise<ResultWithText> {
  const store = openStore(from);
  const manifest = await chooseBackup(store, backup);
  const plain = path.replace(/^pangu:\/\/[^/]+/, '');
  const target = resolve(to ?? basename(plain));
  const bytes = await restoreFile(store, manifest, plain, target).catch((error: NodeJS.ErrnoException) => {
    throw error.code === 'EEXIST' ? new Error(`${target} already exists; choose another name with --to`, { cause: error }) : error;
  });
  const text = `${target}: ${formatBytes(bytes)}, as it was at ${manifest.parts.postgres.takenAt}`;
  return resultWithText(text, { set: manifest.set, file: target, bytes });
}

async function restoreDatabase(from: string, { dir, backup }: RestoreFlags): Promise<ResultWithText> {
  const { set, parts } = await restoreLostDatabase({ from, set: backup, dir: resolve(dir) });
  const text = `the database is restored as it was at ${parts.postgres.takenAt}. To start the cluster with it:\n  feitian up --accept postgres --dir ${shellWord(dir)}`;
  return resultWithText(text, { dir: resolve(dir), set });
}

function parseRestoreTime(text: string): number | 'latest' {
  const restoreTime = parseTargetTime(text, Date.now());
  if (restoreTime === undefined) throw new UsageError(`--to takes a time such as ${TARGET_TIME_EXAMPLES}, not ${JSON.stringify(text)}`);
  return restoreTime;
}

/** Point-in-time recovery of a stopped cluster's database. If the cluster still has its current database, that is moved aside. */
async function restoreDatabaseToTime(from: string, restoreTime: number | 'latest', { dir }: RestoreFlags): Promise<ResultWithText> {
  const onStep = (step: string): void => void process.stderr.write(`${step}\n`);
  const restored = await restoreToPointInTime({ clusterDir: resolve(dir), store: openStore(from), targetTime: restoreTime, onStep });
  const text = `the database is restored ${describeRestored(restored)}. To start the cluster with it:\n  feitian up --dir ${shellWord(dir)}`;
  const moved = restored.before ? `\nThe previous database was moved to ${restored.before}` : '';
  return resultWithText(text + moved, { dir: resolve(dir), ...restored });
}
