/** Lists remedies for `feitian events`. A remedy is a workflow that responds to an alert automatically; its memo has its progress. */

import { shellWord } from '../../../services/base/shell-words.ts';
import { REMEDY_WORKFLOW_TYPE, type RemedyProgress } from '../../../services/shennong/remedy-contract.ts';
import { readClusterFile } from '../../connect/cluster.ts';
import { temporalConfig } from '../../connect/temporal.ts';
import { renderTable } from '../../terminal/table.ts';
import { formatTime } from '../../terminal/units.ts';

export interface Remedy extends Omit<RemedyProgress, 'phase'> {
  workflowId: string;
  startedAtMs: number;
  phase: string;
}

const LIST_MS_MAX = 3_000;

/** Lists remedies, newest first. Fails fast if Temporal is down, because that is exactly when people inspect the alerts. */
export async function listRemedies(dir: string, limit: number): Promise<Remedy[]> {
  const { lazyClient } = await import('../../temporal/connect.ts');
  const client = await lazyClient(await temporalConfig(dir, await readClusterFile(dir)));
  const found: Remedy[] = [];
  const list = async (): Promise<void> => {
    for await (const { workflowId, startTime, status, memo } of client.workflow.list({
      query: `WorkflowType = '${REMEDY_WORKFLOW_TYPE}'`,
    })) {
      const progress = (memo?.remedy as RemedyProgress | undefined) ?? { alert: '', phase: 'planning', text: '' };
      const phase = status.name === 'TERMINATED' ? 'terminated' : progress.phase;
      if (found.push({ workflowId, startedAtMs: startTime.getTime(), ...progress, phase }) === limit) break;
    }
  };
  await client.withDeadline(Date.now() + LIST_MS_MAX, list).finally(() => client.connection.close());
  return found.sort((a, b) => b.startedAtMs - a.startedAtMs);
}

export function remedyTable(remedies: readonly Remedy[]): string {
  const rows = remedies.map(({ startedAtMs, workflowId, phase, text }) => [formatTime(startedAtMs), workflowId, phase, text]);
  const waiting = remedies.find(({ phase }) => phase === 'waiting');
  const hint = waiting
    ? `\nto approve one, send it the update in the Web UI, or: feitian events --approve ${shellWord(waiting.workflowId)}`
    : '';
  return renderTable(['time', 'remedy', 'state', 'what'], rows) + hint;
}
