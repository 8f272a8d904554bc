import { type Command, Option } from 'commander';
import { LEDGER_KINDS, type LedgerKind } from '../../../services/pangu/core/ledger.ts';
import { LEDGER_LIMIT_MAX, type LedgerEntry } from '../../../services/pangu/repair-contract.ts';
import { type ClusterConnection, onCluster, withPangu } from '../../connect/cluster.ts';
import { panguMasterOf } from '../../connect/pangu-master.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatBytes, formatTime, quantity } from '../../terminal/units.ts';
import { duration, wholeNumber } from '../shared/arguments.ts';
import { verb } from '../shared/verb.ts';
import { describeChunks } from './file-view.ts';

/** `feitian fs fsck`, `locate` and `ledger`: check files, show their chunks, and print the ledger (Pangu's history of lost and restored replicas). */
export function registerFsck(fs: Command): void {
  verb(
    fs,
    'fsck [path]',
    'check that the files at and below a path are intact and all their replicas are on disk; exit code 1 when there is an error',
    'feitian fs fsck',
    'feitian fs fsck /books --deep',
  )
    .option('--deep', 'also read all data of every replica and check it against its checksums')
    .option('--verify', 'the same as --deep')
    .run(
      onCluster,
      async ({ cluster, kuafu }, path: string | undefined, { deep, verify }: VerbOptions & { deep?: boolean; verify?: boolean }) => {
        const { fsck } = await import('../../../services/pangu/client.ts');
        const onProgress = ({ chunks, verifiedBytes }: { chunks: number; verifiedBytes: number }): void => {
          if (process.stderr.isTTY) process.stderr.write(`\r${quantity(chunks, 'chunk')}, ${formatBytes(verifiedBytes)} read back \x1b[K`);
        };
        const report = await fsck(kuafu, cluster.name, { path: path ?? '/', verify: deep || verify || false, onProgress });
        if (process.stderr.isTTY) process.stderr.write('\r\x1b[K');
        return report;
      },
      describeReport,
      ({ clean }) => clean,
    );

  verb(
    fs,
    'locate <path>',
    'list the chunks of a file, the nodes that have them, and whether these nodes are up',
    'feitian fs locate /books/big.txt',
  ).run(
    onCluster,
    async (connection, path: string, { dir }: VerbOptions) => {
      const chunks = await withPangu(dir, (pangu) => pangu.locate(path));
      const { servers } = await panguMasterOf(connection).space({});
      const isUp = (node: string): boolean => servers.some((server) => server.node === node && server.up);
      return chunks.map(({ nodes, ...chunk }) => ({ ...chunk, nodes: [...nodes].sort().map((node) => ({ node, up: isUp(node) })) }));
    },
    (located) =>
      describeChunks(
        located.map(({ nodes, ...chunk }) => ({ ...chunk, nodes: nodes.map(({ node, up }) => (up ? node : `${node} (down)`)) })),
      ),
  );

  verb(
    fs,
    'ledger',
    'list replicas that were lost, and replicas that were copied to replace them',
    'feitian fs ledger --since 1h',
    'feitian fs ledger --kind nodeDead --kind nodeBack',
  )
    .option('--since <time>', 'only entries of this last period, such as 30m or 24h', duration)
    .addOption(new Option('--kind <kind...>', 'only entries of these kinds').choices(LEDGER_KINDS))
    .option('--node <node>', 'only entries of this node')
    .option('--chunk <chunk>', 'only entries of this chunk')
    .option('--limit <n>', 'number of entries, newest first', wholeNumber, 100)
    .run(
      onCluster,
      async (connection, { since, kind: kinds, node, chunk, limit }: LedgerOptions) => {
        const sinceMs = since === undefined ? undefined : Date.now() - since;
        return (await newestEntries(connection, { sinceMs, kinds, node, chunk }, limit)).reverse();
      },
      (entries) => (entries.length > 0 ? describeLedger(entries) : undefined),
    );
}

interface LedgerOptions extends VerbOptions {
  since?: number;
  kind?: LedgerKind[];
  node?: string;
  chunk?: string;
  limit: number;
}

type LedgerFilter = Omit<Parameters<ReturnType<typeof panguMasterOf>['ledger']>[0], 'limit' | 'before'>;

/** Reads up to `limit` ledger entries, newest first, one page at a time. */
async function newestEntries(connection: ClusterConnection, wanted: LedgerFilter, limit: number): Promise<LedgerEntry[]> {
  const found: LedgerEntry[] = [];
  for (let more = true; more && found.length < limit; ) {
    const page = await panguMasterOf(connection).ledger({
      ...wanted,
      before: found.at(-1)?.id,
      limit: Math.min(limit - found.length, LEDGER_LIMIT_MAX),
    });
    found.push(...page.entries);
    more = page.more;
  }
  return found;
}

function describeReport(report: Awaited<ReturnType<typeof import('../../../services/pangu/client.ts')['fsck']>>): string {
  const { clean, files, chunks, replicas, bytes, verifiedBytes, problems } = report;
  const errors = problems.filter(({ severity }) => severity === 'error').length;
  const lines = [
    `${quantity(files, 'file')}, ${formatBytes(bytes)}, ${quantity(chunks, 'chunk')}, ${quantity(replicas, 'replica')}`,
    ...(verifiedBytes > 0 ? [`${formatBytes(verifiedBytes)} read back`] : []),
  ];
  if (problems.length > 0) {
    const columns = ['', 'problem', 'file', 'chunk', 'nodes', 'what'] as const;
    const rows = problems.map(({ severity, kind, path, chunk = '', nodes, detail }) => [
      severity,
      kind,
      path,
      chunk,
      nodes.join(', '),
      detail,
    ]);
    lines.push('', renderTable(columns, rows), '');
  }
  const warnings = problems.length - errors;
  lines.push(
    clean
      ? `clean${warnings > 0 ? `, with ${quantity(warnings, 'warning')}` : ''}`
      : `${quantity(errors, 'error')}, ${quantity(warnings, 'warning')}`,
  );
  return lines.join('\n');
}

function describeLedger(entries: readonly LedgerEntry[]): string {
  const columns = ['time', 'what', 'node', right('bytes'), 'chunk', 'why'] as const;
  return renderTable(
    columns,
    entries.map(({ atMs, kind, node = '', bytes, chunk = '', cause }) => [formatTime(atMs), kind, node, formatBytes(bytes), chunk, cause]),
  );
}
