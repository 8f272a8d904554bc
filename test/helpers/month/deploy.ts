/** Deploys a job as `feitian plan` and `feitian apply` do, through their workflows. */
import assert from 'node:assert/strict';
import type { Client } from '@temporalio/client';
import { packJobs } from '../../../infra/cli/repository/pack-jobs.ts';
import { findSchedule } from '../../../infra/temporal/job-schedules.ts';
import { startWorkflow } from '../../../infra/temporal/start-workflow.ts';
import { newId } from '../../../services/base/ids.ts';
import { type ApplyPlan, applyId, FUXI_APPLY, FUXI_APPLY_PLAN } from '../../../services/fuxi/repository-contract.ts';
import { documentOf, type JobDefinition, nameOf } from './document.ts';

async function execute(client: Client, type: string, job: JobDefinition, fields: object = {}) {
  const packed = packJobs({ jobs: [{ document: documentOf(job), source: { directory: '/' } }], uploads: {} });
  const repository = { name: job.id, quotaGroup: 'default' };
  const id = type === FUXI_APPLY ? applyId(repository) : newId('plan');
  return (await startWorkflow(client, type, id, { repository, packed, ...fields })).result();
}

const mistakesIn = ({ problems }: ApplyPlan): string[] => problems.flatMap(({ level, message }) => (level === 'error' ? message : []));

export const mistakesOf = async (client: Client, job: JobDefinition): Promise<string[]> =>
  mistakesIn(await execute(client, FUXI_APPLY_PLAN, job));

/** @param known the mistakes that other events have caused, such as a column that a table lacks */
export async function deploy(client: Client, job: JobDefinition, known: readonly string[]): Promise<void> {
  const plan: ApplyPlan = await execute(client, FUXI_APPLY_PLAN, job);
  assert.deepEqual(mistakesIn(plan), known, `the plan refuses the corrected model: ${mistakesIn(plan).join('\n')}`);
  await execute(client, FUXI_APPLY, job, { state: plan.state });
  const { tasks, files } = (await findSchedule(client, nameOf(job)))!.document;
  const wanted = JSON.parse(JSON.stringify(documentOf(job)));
  assert.deepEqual([tasks, files], [wanted.tasks, wanted.files]);
}
