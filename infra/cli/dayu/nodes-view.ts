import type { NodesProgress } from '../../../services/dayu/nodes-contract.ts';
import type { Bar } from '../../terminal/progress-display.ts';
import { sanitizeLine } from '../../terminal/sanitize.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatBytes, formatMs, rateLines } from '../../terminal/units.ts';

/** Formats the progress of `feitian dayu expand` or `shrink`, which add or remove nodes: a table, and what each node waits for. */
export function describeNodes(progress: NodesProgress, nowMs = Date.now()): string {
  const { phase, reason, nodes, bytesPerSecond, startedAtMs, finishedAtMs } = progress;
  const rows = Object.entries(nodes).map(([id, node]) => [
    id,
    node.rack,
    node.state,
    String(node.replicasMoved),
    formatBytes(node.bytesMoved),
  ]);
  const columns = ['node', 'rack', 'state', right('replicas'), right('moved')] as const;
  return [
    renderTable(columns, rows),
    ...messages(progress),
    `${phase}${reason ? `: ${sanitizeLine(reason)}` : ''}, ${formatMs((finishedAtMs ?? nowMs) - startedAtMs)}`,
    ...rateLines(bytesPerSecond),
  ].join('\n');
}

/** Messages of the nodes, such as `node-5: 3 replicas: being written to`. */
export function messages({ nodes }: NodesProgress): string[] {
  return Object.entries(nodes).flatMap(([id, { message }]) => (message ? [sanitizeLine(`${id}: ${message}`)] : []));
}

export function nodesProgressLine({ phase, nodes }: NodesProgress): string {
  const parts = Object.entries(nodes).map(([id, { state, bytesMoved, bytesLeft, message }]) => {
    const bytes = bytesMoved + bytesLeft > 0 ? `, ${formatBytes(bytesMoved)} of ${formatBytes(bytesMoved + bytesLeft)}` : '';
    return `${id} ${state}${bytes}${message ? ` (${sanitizeLine(message)})` : ''}`;
  });
  return `${phase}: ${parts.join('; ')}`;
}

/** One progress bar per node, measured in bytes. */
export function nodeBars({ nodes }: NodesProgress): Record<string, Bar> {
  const bars = Object.entries(nodes).map(([id, { state, bytesMoved, bytesLeft, message }]): [string, Bar] => {
    const bytes = bytesMoved + bytesLeft;
    const figures = `${id} ${state}, ${formatBytes(bytesMoved)} of ${formatBytes(bytes)}${message ? `, ${message}` : ''}`;
    return [id, { share: state === 'done' ? 1 : bytesMoved / Math.max(1, bytes), figures }];
  });
  return Object.fromEntries(bars);
}
