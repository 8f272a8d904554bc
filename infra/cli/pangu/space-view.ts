import { describeKept, type Space } from '../../kept/space.ts';
import { sanitizeLine } from '../../terminal/sanitize.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatBytes } from '../../terminal/units.ts';

/** Formats the table of `fs df`. Its column `full` also counts the disks' reserve, and files that are not Pangu's. */
export function describeSpace({ totalBytes, panguBytes, freeBytes, nodes, liveBytes, keptBytes }: Space): string {
  const share = (total: number, free: number): string => (total > 0 ? `${Math.round((100 * (total - free)) / total)}%` : '');
  const rows = nodes.map(({ node, rack, up, draining, bytes, freeBytes: free, totalBytes: total }) => [
    node,
    rack,
    up ? (draining ? 'draining' : 'up') : 'down',
    up ? formatBytes(total) : '',
    formatBytes(bytes),
    up ? formatBytes(free) : '',
    up ? share(total, free) : '',
  ]);
  const table = renderTable(
    ['node', 'rack', 'state', right('size'), right('pangu'), right('free'), right('full')],
    [...rows, ['all', '', '', formatBytes(totalBytes), formatBytes(panguBytes), formatBytes(freeBytes), share(totalBytes, freeBytes)]],
  );
  const disks = nodes.flatMap(({ node, disks }) =>
    disks
      .filter(({ state }) => state !== 'healthy')
      .map(({ path, state, reason }) => sanitizeLine(`${node}: disk ${path} is ${state}${reason ? `: ${reason}` : ''}`)),
  );
  const draining = nodes.filter((node) => node.up && node.draining).map(({ node }) => node);
  const undrainHint =
    draining.length === 0 ? [] : [`draining nodes take no new data; to use them again: feitian fs undrain ${draining.join(' ')}`];
  const isShared = nodes.reduce((sum, node) => sum + (node.up ? node.totalBytes : 0), 0) > totalBytes;
  return [
    table,
    ...(isShared ? ['nodes share a disk, which counts once'] : []),
    ...(keptBytes ? [`live: ${formatBytes(liveBytes!)}; kept: ${describeKept(keptBytes)}`] : []),
    ...disks,
    ...undrainHint,
  ].join('\n');
}
