import type { RestoreStep } from '../../backup/restore-cluster.ts';
import type { Step } from '../../cluster/events.ts';
import { colors as pc } from '../../terminal/colors.ts';
import { formatMs } from '../../terminal/units.ts';

/** The progress line for one step of a cluster's start, upgrade or restore. `leftOut` marks a step that was skipped. */
export function stepLine({ step, ms, detail, leftOut }: Omit<Step, 'kind'>): string {
  if (leftOut) return `  ${pc.yellow('–')} ${step.padEnd(18)} ${''.padStart(7)}  ${pc.dim(detail ?? '')}`;
  return `  ${pc.green('✓')} ${step.padEnd(18)} ${formatMs(ms).padStart(7)}${detail ? `  ${pc.dim(detail)}` : ''}`;
}

/** Writes to standard error, so that the result on standard output can be piped. */
export const printRestoreStep = ({ name, ms, detail }: RestoreStep): void =>
  void process.stderr.write(`${stepLine({ step: name, ms, detail })}\n`);
