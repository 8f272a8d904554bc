/** `feitian plan`: checks a repository, and says what `feitian apply` would change. */

import { type Command, Option } from 'commander';
import type { ApplyRequest } from '../../../services/fuxi/repository-contract.ts';
import { describeRevision, hasOtherWork } from '../../../services/fuxi/repository-contract.ts';
import type { Temporal } from '../../connect/temporal.ts';
import { onTemporal } from '../../connect/temporal.ts';
import { print, printJson, SilentFailure, say, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { assertSchedulesAllowed } from '../fuxi/runnable-schedule.ts';
import { date } from '../shared/arguments.ts';
import { verb } from '../shared/verb.ts';
import { mayBeOlder } from './git-revision.ts';
import type { LocatedProblem } from './locate.ts';
import { locate } from './locate.ts';
import type { PlanView } from './plan-view.ts';
import { mistakesOf, planMarkdown, planText } from './plan-view.ts';
import type { Repository } from './read-repository.ts';
import { readRepository } from './read-repository.ts';
import type { LocatedPlan } from './requests.ts';
import { requestApplyPlan } from './requests.ts';
import { tryChanges } from './try-changes.ts';

interface PlanOptions extends VerbOptions {
  try?: boolean;
  date?: string;
  markdown?: boolean;
  repair?: boolean;
}

export function register(program: Command): void {
  verb(
    program,
    'plan [directory]',
    'check the jobs of the repository in feitian.yaml, and show what "feitian apply" would change; exit code 1 if there are mistakes',
    'feitian plan',
    'feitian plan --try --markdown > plan.md',
  )
    .option('--try', 'also run the changed jobs and those after them as trials, and compare their rows with what the applied code gives')
    .option('--date <date>', 'with --try: the date of the trials (default: that of the last successful run)', date)
    .option('--repair', 'also list the stale periods of the unchanged jobs, which "feitian apply --repair" reruns too')
    .addOption(new Option('--markdown', 'print the plan for a pull request').conflicts('json'))
    .run(onTemporal, async (temporal, path: string | undefined, options: PlanOptions) => {
      if (options.date && !options.try) throw new UsageError('--date needs --try');
      assertSchedulesAllowed(temporal.cluster);
      const repository = await readRepository(path, temporal.cluster);
      const { plan, view } = await planRepository(temporal, repository, { ifOlder: 'warning', repair: options.repair });
      if (options.try && mistakesOf(view).length > 0) say('feitian: nothing is tried, because there are mistakes');
      else if (options.try) Object.assign(view, await tryChanges(temporal, repository, plan, options));
      if (options.json) printJson(view);
      else print((options.markdown ? planMarkdown : planText)(view));
      if (mistakesOf(view).length > 0 || view.trials?.some(({ outcome }) => outcome === 'failed')) throw new SilentFailure();
    });
}

/** @param ifOlder what a commit is that may be older than the applied one */
export async function planRepository(
  temporal: Temporal,
  { directory, revision: repository, jobs, problems: unread }: Repository,
  { ifOlder, ...flags }: Pick<ApplyRequest, 'force' | 'repair'> & { ifOlder: LocatedProblem['level'] },
): Promise<{ plan: LocatedPlan; view: PlanView }> {
  const plan = await requestApplyPlan(temporal, { repository, jobs, ...flags, isIncomplete: unread.length > 0 });
  const problems = [...unread, ...plan.problems];
  const newer = plan.applied.find((applied) => mayBeOlder(directory, repository, applied));
  const what = repository.commit ? 'this commit is older' : 'these files have no commit';
  if (newer)
    problems.unshift({
      level: ifOlder,
      message: `the cluster has ${describeRevision(newer)}, and ${what}${flags.force ? '' : '; to go back to it on purpose, apply it with --force'}`,
    });
  for (const { document, file, programs, pipeline } of jobs) {
    const messages = [
      ...(document.schedule || pipeline ? [] : ['it has no "schedule", so it is only checked']),
      ...(pipeline ? [] : programs.missing.map((name) => `${name} is not beside the document`)),
      ...programs.tooLarge.map((name) => `${name} is not sent, because programs have at most 16 MiB`),
      ...programs.warnings,
      ...(programs.notes ?? []),
    ];
    for (const message of messages) problems.push(await locate({ level: 'warning', job: document.name, message }, file));
  }
  const downstream = plan.affected
    .map(({ job }) => job)
    .filter((name) => !plan.jobs.some((each) => each.job === name && hasOtherWork(each)));
  return { plan, view: { repository, jobs: plan.jobs, problems, columns: plan.columns, stale: plan.stale, downstream } };
}
