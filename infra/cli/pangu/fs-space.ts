import type { Command } from 'commander';
import { inParallel } from '../../../services/base/in-parallel.ts';
import type { PanguClient, Usage } from '../../../services/pangu/contract.ts';
import { onPangu, withPangu } from '../../connect/cluster.ts';
import { hasHandWrittenClusterFile } from '../../directory/written-by-hand.ts';
import { localDevices, sumSpace, withKept } from '../../kept/space.ts';
import { UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { sanitizeLine } from '../../terminal/sanitize.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatBytes, formatCount } from '../../terminal/units.ts';
import { replicaCount, size, wholeNumber } from '../shared/arguments.ts';
import { verb } from '../shared/verb.ts';
import { expandGlob, walkFiles } from './pangu-paths.ts';
import { quotaTable } from './quota-view.ts';
import { describeSpace } from './space-view.ts';

/** Each usage request scans database tables, so more at once would only slow Postgres down for others. */
const USAGE_CONCURRENCY = 8;

/** `feitian fs du`, `df`, `quota` and `setrep`: used space, free space, limits and the number of replicas. */
export function registerSpace(fs: Command): void {
  verb(
    fs,
    'du [paths...]',
    'show the size of directories: each subdirectory of a named directory, then the named directory itself',
    'feitian fs du -s /out /logs',
    'feitian fs du -a /out',
  )
    .option('-s, --summary', 'only the paths that were named')
    .option('-a, --all', 'also files')
    .answer((paths: string[], options: VerbOptions & { summary?: boolean; all?: boolean }) => {
      if (options.summary && options.all) throw new UsageError('--summary and --all cannot be combined');
      return withPangu(options.dir, (pangu) => usages(pangu, paths.length > 0 ? paths : ['/'], options));
    }, usageTable);

  verb(
    fs,
    'df',
    'show used and free disk space per node, how much of it is only kept, and why a disk takes no new data',
    'feitian fs df',
  ).run(
    onPangu,
    async (pangu, { dir }: VerbOptions) =>
      withKept(sumSpace(await pangu.space(), hasHandWrittenClusterFile(dir) ? undefined : localDevices), (await pangu.keptSpace())?.bytes),
    describeSpace,
  );

  verb(
    fs,
    'setrep',
    'change the number of replicas of files; replicas are copied or removed in the background',
    'feitian fs setrep -R 2 /logs',
  )
    .argument('<copies>', 'replicas of each chunk', replicaCount)
    .argument('<paths...>')
    .option('-R, --recursive', 'also all files below directories')
    .run(
      onPangu,
      async (pangu, replicas: number, paths: string[], { recursive = false }: VerbOptions & { recursive?: boolean }) => {
        let changed = 0;
        for await (const { path } of walkFiles(pangu, paths, recursive)) {
          await pangu.setReplicas(path, replicas);
          changed++;
        }
        return { replicas, changed };
      },
      ({ changed }) => `${formatCount(changed)} ${changed === 1 ? 'file' : 'files'}`,
    );

  registerQuota(fs.command('quota').description('limit the files and bytes in a directory; replicas are not counted'));
}

type PathUsage = Usage & { path: string };

async function usages(
  pangu: PanguClient,
  paths: readonly string[],
  { summary, all }: { summary?: boolean; all?: boolean },
): Promise<PathUsage[]> {
  const wanted: string[] = [];
  for (const named of (await Promise.all(paths.map((path) => expandGlob(pangu, path)))).flat()) {
    if (named.type === 'directory' && !summary)
      for await (const { path, type } of pangu.readdir(named.path)) if (all || type === 'directory') wanted.push(path);
    wanted.push(named.path);
  }
  const found: PathUsage[] = new Array(wanted.length);
  await inParallel(wanted.entries(), USAGE_CONCURRENCY, async ([i, path]) => {
    found[i] = { path, ...(await pangu.usage(path)) };
  });
  return found;
}

function usageTable(found: readonly PathUsage[]): string {
  return renderTable(
    [right('files'), right('bytes'), right('on disks'), 'path'],
    found.map(({ path, files, logicalBytes, storedBytes }) => [
      formatCount(files),
      formatBytes(logicalBytes),
      formatBytes(storedBytes),
      path,
    ]),
  );
}

function registerQuota(quota: Command): void {
  verb(
    quota,
    'ls <path>',
    'list the limits that apply to a path: its own, then those of the directories above',
    'feitian fs quota ls /home/alice',
  ).run(
    onPangu,
    (pangu, path: string) => pangu.quotas(path),
    (quotas) => (quotas.length > 0 ? quotaTable(quotas) : 'no limit applies'),
  );

  verb(
    quota,
    'set <directory>',
    'limit a directory; existing files stay, even if they are over the limit',
    'feitian fs quota set /home/alice --files 100000 --bytes 1TiB',
  )
    .option('--files <n>', 'number of files below it', wholeNumber)
    .option('--bytes <size>', 'total size of these files, such as 10GiB', size)
    .answer(
      (directory: string, { dir, files, bytes }: VerbOptions & { files?: number; bytes?: number }) => {
        if (files === undefined && bytes === undefined) throw new UsageError('give --files, --bytes or both');
        return withPangu(dir, async (pangu) => {
          await pangu.setQuota(directory, { ...(files === undefined ? {} : { files }), ...(bytes === undefined ? {} : { bytes }) });
          return (await pangu.quotas(directory))[0]!;
        });
      },
      (own) => quotaTable([own]),
    );

  verb(quota, 'clear <directory>', 'remove the limit of a directory', 'feitian fs quota clear /home/alice').run(
    onPangu,
    async (pangu, directory: string) => {
      await pangu.setQuota(directory, null);
      return { cleared: directory };
    },
  );

  verb(quota, 'check', 'recount the usage of limited directories and compare it with the stored values', 'feitian fs quota check --repair')
    .option('--repair', 'correct wrong values')
    .run(
      onPangu,
      (pangu, { repair = false }: VerbOptions & { repair?: boolean }) => pangu.checkQuotas({ repair }),
      ({ checked, drifted }, { repair }) =>
        [
          `${checked} counted, ${drifted.length} wrong${drifted.length > 0 && repair ? ', corrected' : ''}`,
          ...drifted.map(({ path }) => sanitizeLine(path)),
        ].join('\n'),
      ({ drifted }, { repair }) => drifted.length === 0 || repair === true,
    );
}
