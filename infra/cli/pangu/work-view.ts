import type { WorkPlan, WorkProgress } from '../../../services/pangu/work-contract.ts';
import type { Bar } from '../../terminal/progress-display.ts';
import { sanitizeLine } from '../../terminal/sanitize.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatBytes, formatCount, formatMs, quantity, rateLines } from '../../terminal/units.ts';

/** Formats the progress of a workflow that copies Pangu replicas: a repair, balance or drain. Its `plan` has each node's target size. */
export function describeWork(progress: WorkProgress, plan: WorkPlan | undefined, nowMs = Date.now()): string {
  const { kind, phase, message, startedAtMs, finishedAtMs, bytesPerSecond } = progress;
  const lines = plan && plan.nodes.length > 0 && finishedAtMs === undefined ? [planTable(plan), ''] : [];
  lines.push(
    `${kind} ${phase}${message ? `: ${sanitizeLine(message)}` : ''}, ${formatMs((finishedAtMs ?? nowMs) - startedAtMs)}`,
    amounts(progress),
    ...rateLines(bytesPerSecond),
  );
  if (kind === 'drain' && phase === 'done' && plan) lines.push(drainedHint(plan.nodes.map(({ id }) => id).join(' ')));
  return lines.join('\n');
}

const drainedHint = (nodes: string): string => `can be switched off: ${nodes}; to use them again: feitian fs undrain ${nodes}`;

export function workLine(progress: WorkProgress): string {
  const { phase, message } = progress;
  return `${phase}: ${amounts(progress)}${message ? ` (${sanitizeLine(message)})` : ''}`;
}

/** One progress bar, measured in bytes. */
export function workBar(progress: WorkProgress): Record<string, Bar> {
  const { bytes, bytesLeft, phase } = progress;
  return { work: { share: phase === 'done' ? 1 : bytes / Math.max(1, bytes + bytesLeft), figures: workLine(progress) } };
}

function amounts({ replicas, bytes, replicasLeft, bytesLeft, finishedAtMs }: WorkProgress): string {
  const done = `${quantity(replicas, 'replica')}, ${formatBytes(bytes)}`;
  if (bytesLeft === 0 && finishedAtMs !== undefined) return done;
  // A balance knows only the bytes in advance, not the number of replicas.
  return `${done}; ${replicasLeft > 0 ? `${quantity(replicasLeft, 'replica')}, ` : ''}${formatBytes(bytesLeft)} left`;
}

function planTable({ nodes }: WorkPlan): string {
  const columns = ['node', 'rack', right('replicas'), right('bytes'), right('target')] as const;
  const rows = nodes.map(({ id, rack, up, replicas, bytes, target }) => [
    up ? id : `${id} (down)`,
    rack,
    formatCount(replicas),
    formatBytes(bytes),
    formatBytes(target),
  ]);
  return renderTable(columns, rows);
}
