import type { Command } from 'commander';
import { assertStore, findSets, openStore, storeAddress } from '../../../services/backup/client.ts';
import { BACKUP_ID, BACKUP_SCHEDULE_ID, BACKUP_WORKFLOW, type BackupDocument } from '../../../services/backup/contract.ts';
import type { VerificationReport } from '../../backup/verify-backup.ts';
import { withTemporal } from '../../connect/temporal.ts';
import { answer, type VerbOptions } from '../../terminal/answer.ts';
import { formatBytes, formatMs, formatTime, quantity } from '../../terminal/units.ts';
import { positiveDuration, positiveNumber, positiveSize } from '../shared/arguments.ts';
import { BACKUP_WORK } from '../shared/long-work.ts';
import { requiresOption } from '../shared/requires-option.ts';
import { type StartedWorkflow, startedWorkflowOf, startWorkflow } from '../shared/start-workflow.ts';
import { printRestoreStep } from '../shared/step-line.ts';
import { verb } from '../shared/verb.ts';
import { scheduleBackups, unscheduleBackups } from './backup-schedule.ts';
import { backupsTable } from './backup-view.ts';

interface BackupOptions extends VerbOptions {
  list?: true;
  verify?: true;
  backup?: string;
  every?: number | 'off';
  takeOver?: true;
  keep?: number;
  files: boolean;
  rate?: number;
  user: string;
  wait: boolean;
}

/** `feitian backup`: starts a workflow, as any Temporal client can. `location` is the backup store's address; `set` is a backup's id. */
export function register(program: Command): void {
  verb(
    program,
    'backup <store>',
    'save the whole cluster into a directory or object storage while it runs',
    'feitian backup /backups',
    'feitian backup s3://bucket/prefix',
    'feitian backup /backups --every 24h --keep 7',
    'feitian backup /backups --list',
    'feitian backup /backups --verify',
  )
    .option('--list', 'list the backups in this store')
    .option('--verify', 'restore the newest backup into a temporary cluster and compare all its data')
    .option('--backup <id>', 'with --verify: verify this backup instead')
    .option('--every <time>', 'repeat the backup at this interval, such as 24h; "off" ends the schedule', (text) =>
      text === 'off' ? text : positiveDuration(text),
    )
    .option('--keep <count>', 'keep this many backups and remove older ones (default: keep all)', positiveNumber)
    .option('--no-files', 'leave out the contents of files')
    .option('--rate <size>', 'copy at most this many bytes of files per second, such as 50MiB (default: no limit)', positiveSize)
    .recordsUser()
    .option('--take-over', 'use a store that has backups of another cluster, which no longer exists')
    .option('--no-wait', 'start the backup and return at once')
    .hook('preAction', requiresOption('--verify', '--backup'))
    .addHelpText(
      'after',
      `
The store is a directory that the worker can write to, or s3://BUCKET/PREFIX. For a service that is not Amazon's, add ?endpoint=https://storage.example:9000.
The worker takes the access key from ~/.aws/credentials, or from the environment of "feitian up", "init" or "join".
Every control host has a worker, so all of them must mount the same directory, or have an access key.
A backup holds keys: keep it as safe as the cluster.`,
    )
    .action((location: string, options: BackupOptions, command: Command) => actionOf(options)(location, options, command));
}

/** Picks the action for the given flags. Each action has its own result type and text. */
function actionOf({ list: lists, verify: verifies, every }: BackupOptions): ReturnType<typeof answer> {
  if (lists) return answer(listBackups, ({ backups }) => backupsTable(backups));
  if (verifies) return answer(verify, describeVerified, ({ differences }) => differences.length === 0);
  if (every === 'off') return answer(unschedule, ({ ended }) => (ended ? 'scheduled backups are off' : 'there were no scheduled backups'));
  return every === undefined ? answer(startBackup, ({ ui, id }) => ui ?? id) : answer(schedule, describeSchedule);
}

async function listBackups(location: string) {
  const store = openStore(storeAddress(location));
  await assertStore(store);
  return { backups: (await findSets(store)).map(({ set, manifest }) => manifest ?? { set, unfinished: true as const }) };
}

async function verify(location: string, { backup: set }: BackupOptions): Promise<VerificationReport> {
  const { verifyBackup } = await import('../../backup/verify-backup.ts');
  return await verifyBackup({ from: storeAddress(location), set, onStep: printRestoreStep });
}

function describeVerified({ set, tables, rows, nodes, chunks, bytes, differences }: VerificationReport): string {
  const verdict = differences.length === 0 ? 'good: all saved data can be restored' : 'differs from what was saved';
  const read = `${quantity(tables, 'table')} with ${quantity(rows, 'row')}, ${quantity(nodes, 'node')} of Nuwa, ${quantity(chunks, 'chunk')} (${formatBytes(bytes)})`;
  return [...differences, `backup ${set} ${verdict}`, read].join('\n');
}

const documentOf = (location: string, { keep, rate: bytesPerSecond, files, takeOver, user }: BackupOptions): BackupDocument => {
  return { to: storeAddress(location), files, user, keep, bytesPerSecond, takeOver };
};

const unschedule = async (_: string, { dir }: BackupOptions) => ({
  schedule: BACKUP_SCHEDULE_ID,
  ended: await withTemporal(dir, unscheduleBackups),
});

async function schedule(location: string, options: BackupOptions & { every: number }) {
  const { dir, every: everyMs } = options;
  const next = await withTemporal(dir, (client) => scheduleBackups(client, documentOf(location, options), everyMs));
  return { schedule: BACKUP_SCHEDULE_ID, everyMs, next };
}

function describeSchedule({ schedule: id, everyMs, next }: Awaited<ReturnType<typeof schedule>>): string {
  return `a backup every ${formatMs(everyMs)}${next ? `, the next at ${formatTime(next.getTime())}` : ''} (Temporal Schedule ${id})`;
}

/** @returns undefined if it waited for the backup and has already printed the outcome */
async function startBackup(location: string, options: BackupOptions): Promise<StartedWorkflow | undefined> {
  const document = documentOf(location, options);
  return await withTemporal(options.dir, async (client, cluster) => {
    const handle = await startWorkflow(client, BACKUP_WORKFLOW, BACKUP_ID, document, {
      workflowIdConflictPolicy: 'FAIL',
      staticSummary: `backup to ${document.to}`,
    });
    const started = startedWorkflowOf(cluster, handle);
    if (!options.wait) return started;
    if (started.ui && !options.json) process.stderr.write(`${started.ui}\n`);
    await BACKUP_WORK.waitAndReport(handle, started, { ...options, watch: true }, { client, cluster });
    return undefined;
  });
}
