import { setTimeout as delay } from 'node:timers/promises';
import type { Command } from 'commander';
import { describeRanges, mergeSpans, spansOf } from '../../../services/archive/spans.ts';
import { readSeries } from '../../../services/archive/stored-series.ts';
import { openStore, storeAddress } from '../../../services/backup/client.ts';
import { runArchiver } from '../../cluster/archiver-process.ts';
import { callLauncher } from '../../cluster/control.ts';
import { attachCluster } from '../../cluster/launch.ts';
import { readClusterInfo } from '../../directory/cluster-file.ts';
import { clusterLayoutOf } from '../../directory/layout.ts';
import { SilentFailure, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { durationOption } from '../shared/arguments.ts';
import { verb } from '../shared/verb.ts';
import { describeArchive, readArchive } from './archive-view.ts';

/** `feitian archive`: archives the database's write-ahead log (WAL) for point-in-time recovery. */
export function register(program: Command): void {
  const archive = program
    .command('archive')
    .description('archive the log of the database, so that "feitian restore --to" can restore any point in time of the last days');

  verb(
    archive,
    'start <store>',
    'archive the database to a directory or object storage from now on; restarts Postgres the first time',
    'feitian archive start /backup/feitian',
    'feitian archive start /backup/feitian --keep 30d',
    'feitian archive start s3://bucket/prefix',
  )
    .addOption(durationOption('--keep <time>', 'how far back you can restore', '7d'))
    .answer(
      startArchiving,
      ({ archive }) => describeArchive(archive),
      ({ archive }) => !archive.problem,
    );

  verb(archive, 'stop', 'stop archiving; the archive stays', 'feitian archive stop').answer(
    async ({ dir }: VerbOptions) => {
      await callLauncher(clusterLayoutOf((await attachLocalCluster(dir)).dir).controlSocket, { method: 'archive' });
      return { archive: null };
    },
    () => 'the database is no longer archived; the archive stays',
  );

  verb(archive, 'ls <store>', 'list the time ranges that can be restored', 'feitian archive ls /backup/feitian').answer(
    list,
    ({ moments }, directory) =>
      moments.length > 0
        ? moments.map((each) => describeRanges([each])).join('\n')
        : `${directory} has no point in time that can be restored`,
  );

  archive.command('run', { hidden: true }).action(async () => {
    await runArchiver(process.env);
    process.exit();
  });
}

async function attachLocalCluster(dir: string): ReturnType<typeof attachCluster> {
  if ((await readClusterInfo(dir).catch(() => undefined))?.hosts)
    throw new UsageError(
      'a cluster of hosts has no archive: its database has a copy on each control host. To be able to go back in time, take frequent backups: feitian backup STORE --every 1h --keep 48',
    );
  return await attachCluster(dir);
}

async function startArchiving(directory: string, { dir, keep: keepMs }: VerbOptions & { keep: number }) {
  const cluster = await attachLocalCluster(dir);
  await callLauncher(clusterLayoutOf(cluster.dir).controlSocket, { method: 'archive', directory: storeAddress(directory), keepMs });
  for (;;) {
    const archive = await readArchive(cluster.dir);
    if (!archive) throw new SilentFailure(); // another command stopped the archive meanwhile
    if (archive.problem || (archive.moments ?? []).length > 0) return { archive };
    await delay(100);
  }
}

/** Lists what the archive can restore. Each base backup and the WAL after it cover one time range (a span); `moments` are these ranges, merged. */
async function list(directory: string) {
  const spans = spansOf(await readSeries(openStore(storeAddress(directory))));
  return { moments: mergeSpans(spans), baseBackups: spans.map(({ base }) => base), missing: spans.flatMap(({ missing }) => missing ?? []) };
}
