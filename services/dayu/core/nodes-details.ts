import { codeBlock, codeSpan, fencedLines } from '../../base/code-block.ts';
import { alignColumns } from '../../base/columns.ts';
import { formatBytes } from '../../base/units.ts';
import type { NodesPlan, NodesProgress } from '../nodes-contract.ts';

/** Progress of adding or removing nodes, for Temporal's Web UI: a table of nodes as fixed-width text, and a message for each waiting node. */
export function nodesDetails(progress: NodesProgress, plan: NodesPlan | undefined): string {
  const title = progress.kind === 'expand' ? 'Nodes join' : 'Nodes leave';
  const lines = [`**${title}**: ${progress.phase}`, ''];
  if (progress.reason) lines.push(...codeBlock(progress.reason), '');
  lines.push(...fencedLines(nodesTable(progress, { isNarrow: true })), '');
  for (const [id, { message }] of Object.entries(progress.nodes)) if (message) lines.push(`- **${id}**: ${codeSpan(message)}`);
  if (plan && progress.finishedAtMs === undefined) lines.push('', ...plan.steps.map((step, i) => `${i + 1}. ${step}`));
  return lines.join('\n').trimEnd();
}

/** @param isNarrow leaves out the replicas, so that the table fits the panel of the Web UI */
export function nodesTable({ nodes }: NodesProgress, { isNarrow = false }: { isNarrow?: boolean } = {}): string[] {
  const rows = [['node', 'rack', 'state', 'replicas moved', 'left', 'bytes moved', 'left']];
  for (const [id, node] of Object.entries(nodes))
    rows.push([
      id,
      node.rack,
      node.state,
      String(node.replicasMoved),
      String(node.replicasLeft),
      formatBytes(node.bytesMoved),
      formatBytes(node.bytesLeft),
    ]);
  return alignColumns(isNarrow ? rows.map((row) => row.toSpliced(3, 2)) : rows, { left: 3 });
}
