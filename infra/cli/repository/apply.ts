/** `feitian apply`: checks and uploads everything, and then has one workflow change the schedules. */

import type { Client } from '@temporalio/client';
import type { Command } from 'commander';
import { messageOf } from '../../../services/base/errors.ts';
import type { BackfillProgress } from '../../../services/fuxi/backfill-contract.ts';
import type { ApplyResult } from '../../../services/fuxi/repository-contract.ts';
import { describeRevision, hasOtherWork } from '../../../services/fuxi/repository-contract.ts';
import type { Temporal } from '../../connect/temporal.ts';
import { onTemporal } from '../../connect/temporal.ts';
import { resultOf } from '../../operations/trials.ts';
import { lastProgress, showProgress } from '../../temporal/follow-workflow.ts';
import { print, printJson, SilentFailure, say, UsageError, withNpxPrefix } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { ask } from '../../terminal/ask.ts';
import { LineDisplay } from '../../terminal/progress-display.ts';
import { sanitizeText } from '../../terminal/sanitize.ts';
import { shownNotes } from '../fuxi/backfill-plan.ts';
import { warnIfNoRecipients } from '../fuxi/job-apply.ts';
import { progressLine } from '../fuxi/job-backfill.ts';
import { assertSchedulesAllowed } from '../fuxi/runnable-schedule.ts';
import { sendPrograms } from '../fuxi/send-job.ts';
import { uploadPipeline } from '../pipelines/deploy-pipeline.ts';
import { verb } from '../shared/verb.ts';
import { planRepository } from './plan.ts';
import type { PlanView } from './plan-view.ts';
import { mistakesOf, planText } from './plan-view.ts';
import type { Repository } from './read-repository.ts';
import { readRepository } from './read-repository.ts';
import { awaitOtherApply, runApply } from './requests.ts';

interface ApplyOptions extends VerbOptions {
  yes?: boolean;
  force?: boolean;
  repair?: boolean;
}

export function register(program: Command): void {
  verb(
    program,
    'apply [directory]',
    'make the schedules equal to the jobs and pipelines of the repository in feitian.yaml; no data is removed',
    'feitian apply',
    'feitian apply --yes --repair',
  )
    .option('--yes', 'apply without asking')
    .option('--repair', 'then rerun the stale periods and those that depend on them, and wait for that')
    .option('--force', 'also apply an older commit than the applied one, and save all schedules again with your key')
    .run(onTemporal, async (temporal, path: string | undefined, options: ApplyOptions) => {
      assertSchedulesAllowed(temporal.cluster);
      const { view, result } = await apply(temporal, await readRepository(path, temporal.cluster), options);
      for (const note of result?.notes ?? []) say(withNpxPrefix(`feitian: ${sanitizeText(note)}`));
      if (result && !options.json) print(`\napplied ${describeRevision(view.repository)}`);
      const repair = result?.repairId ? await awaitRepair(temporal.client, result.repairId, options) : undefined;
      if (options.json) printJson({ ...view, isApplied: result !== undefined, notes: result?.notes ?? [], repair });
      if (mistakesOf(view).length > 0) say('feitian: nothing is applied');
      else if (repair?.failure) say(`feitian: the repair has failed: ${sanitizeText(repair.failure)}`);
      else return;
      throw new SilentFailure();
    });
}

/** There is no result if the plan has mistakes, or nothing to do. */
async function apply(temporal: Temporal, repository: Repository, options: ApplyOptions): Promise<{ view: PlanView; result?: ApplyResult }> {
  const [{ revision, jobs }, { dir, force, repair }] = [repository, options];
  for (;;) {
    await awaitOtherApply(temporal.client, revision);
    const { plan, view } = await planRepository(temporal, repository, { force, repair, ifOlder: force ? 'warning' : 'error' });
    if (!options.json) print(planText(view));
    if (mistakesOf(view).length > 0 || (plan.jobs.every(({ kind }) => kind === 'unchanged') && plan.stale.length === 0)) return { view };
    if (!options.yes) await confirm(options);
    const changed = jobs.filter(({ document }) => plan.jobs.some((each) => each.job === document.name && hasOtherWork(each)));
    for (const job of changed) {
      if (job.pipeline) job.release = await uploadPipeline(temporal, dir, job.pipeline, job.document);
      else await sendPrograms(job.programs, dir);
    }
    const result = await runApply(temporal, { repository: revision, jobs, force, repair }, plan);
    if (result && changed[0]) await warnIfNoRecipients(dir, changed[0].document);
    if (result) return { view, result };
    say('feitian: the schedules are no longer those of this plan, so it is made again');
  }
}

async function confirm({ json }: ApplyOptions): Promise<void> {
  const reply = json ? undefined : await ask('Apply this? [y/N]');
  if (reply === undefined) throw new UsageError('nothing is applied; add --yes, or see the changes with: feitian plan');
  if (!/^y(es)?$/.test(reply)) throw new Error('nothing is applied');
}

async function awaitRepair(
  client: Client,
  id: string,
  { json }: ApplyOptions,
): Promise<{ id: string; progress?: BackfillProgress; failure?: string }> {
  const handle = client.workflow.getHandle(id);
  say(`feitian: the workflow ${id} reruns the stale periods`);
  await showProgress(handle, new LineDisplay(process.stderr, progressLine));
  const failure = await resultOf(handle).then(() => undefined, messageOf);
  const progress = await lastProgress<BackfillProgress>(handle);
  if (progress && !json) print([...shownNotes(progress), `repair: ${progressLine(progress)}`].join('\n'));
  return { id, progress, failure };
}
