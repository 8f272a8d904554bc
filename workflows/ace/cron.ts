/**
 * One run of an app's scheduled command, started by a Temporal Schedule. The job is planned afresh for each run, so the command always runs in the
 * app's current version, however that was deployed.
 */
import { executeChild, ParentClosePolicy, proxyActivities, workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { cronSchema } from '../../services/ace/contract.ts';
import { schemaProblems } from '../../services/base/problems.ts';
import { invalidDocument } from '../invalid-document.ts';

const { planCron } = proxyActivities<Pick<Activities, 'planCron'>>({
  startToCloseTimeout: '20 seconds',
  retry: { initialInterval: '200 milliseconds', maximumInterval: '3 seconds' },
});

export async function aceCron(document: unknown): Promise<void> {
  const parsed = cronSchema.safeParse(document);
  if (!parsed.success) throw invalidDocument('InvalidCron', schemaProblems(parsed.error));
  const { application, command } = parsed.data;
  const job = await planCron.executeWithOptions({ summary: `find the version of ${application}` }, [parsed.data]);
  await executeChild('fuxiJob', {
    workflowId: `${workflowInfo().workflowId}-job`,
    args: [job],
    parentClosePolicy: ParentClosePolicy.REQUEST_CANCEL,
    staticSummary: `${application}: ${command.join(' ')}`.slice(0, 200),
  });
}
