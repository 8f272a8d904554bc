/** `feitian purge`: shows the plan, asks, and follows the workflow `odpsPurge`. */

import { setTimeout as delay } from 'node:timers/promises';
import type { WorkflowHandle } from '@temporalio/client';
import type { Command } from 'commander';
import { newId } from '../../../services/base/ids.ts';
import { describePurge } from '../../../services/odps/core/describe-purge.ts';
import { ODPS_PURGE, type PurgeRequest, type PurgeResult } from '../../../services/odps/purge-contract.ts';
import { callerOf } from '../../connect/caller.ts';
import { onTemporal, type Temporal } from '../../connect/temporal.ts';
import { resultOf } from '../../operations/trials.ts';
import { queryProgress } from '../../temporal/follow-workflow.ts';
import { workflowSummary } from '../../temporal/workflow-summary.ts';
import { print, say, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { ask } from '../../terminal/ask.ts';
import { sanitizeText } from '../../terminal/sanitize.ts';
import { withWaitNotice } from '../../terminal/wait-notice.ts';
import { signerFor } from '../fuxi/sign-request.ts';
import { startWorkflow } from '../shared/start-workflow.ts';
import { verb } from '../shared/verb.ts';

interface PurgeOptions extends VerbOptions {
  downstream?: boolean;
  dryRun?: boolean;
  yes?: boolean;
}

const POLL_MS = 1_000;

export function register(program: Command): void {
  verb(
    program,
    'purge <table>',
    'remove for good what is no longer in a table: deleted rows, dropped columns, past versions, trials and kept outputs',
    'feitian purge customers --downstream',
  )
    .option('--downstream', 'also purge all that jobs have made from the table')
    .option('--dry-run', 'only print the plan')
    .option('--yes', 'purge without asking')
    .run(onTemporal, purge, (result) => sanitizeText(describePurge(result)));
}

async function purge(temporal: Temporal, table: string, { downstream, dryRun, yes, json }: PurgeOptions): Promise<PurgeResult> {
  const plan = await withWaitNotice('for the plan', resultOf<PurgeResult>(await start(temporal, { table, downstream, preview: true })));
  if (dryRun) return plan;
  if (!yes) {
    if (!json) print(sanitizeText(describePurge(plan)));
    const reply = json ? undefined : await ask("This can't be undone. Purge? [y/N]");
    if (reply === undefined) throw new UsageError('add --yes to purge, or --dry-run to see only the plan');
    if (!/^y(es)?$/.test(reply)) throw new Error('nothing was purged');
  }
  const handle = await start(temporal, { table, downstream });
  say(`feitian: started ${handle.workflowId}, which goes on without this command`);
  const result = resultOf<PurgeResult>(handle);
  for (let shown = ''; !(await Promise.race([result, delay(POLL_MS, undefined, { ref: false })])); ) {
    const step = (await queryProgress<{ step: string }>(handle))?.step ?? shown;
    if (step !== shown) say(`  ${step}`);
    shown = step;
  }
  return result;
}

async function start({ client, cluster }: Temporal, request: PurgeRequest): Promise<WorkflowHandle> {
  const [id, { team: quotaGroup }] = [newId('purge'), await callerOf(cluster)];
  const staticSummary = `${request.preview ? 'preview: ' : ''}${workflowSummary(ODPS_PURGE, request.table)}`;
  return startWorkflow(client, ODPS_PURGE, id, await signerFor(cluster)({ ...request, quotaGroup }, `${ODPS_PURGE} ${id}`), {
    staticSummary,
  });
}
