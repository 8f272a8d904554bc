/** Plans a repository, runs its trials one after another, and compares each with its baseline (services/fuxi/try-contract.ts). It publishes nothing. */

import { defineQuery, proxyActivities, setCurrentDetails, setHandler } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { withCodeBlocks } from '../../services/base/code-block.ts';
import { schemaProblems } from '../../services/base/problems.ts';
import { describeTryResult } from '../../services/fuxi/core/diff/describe-trials.ts';
import { sourceTrySchema } from '../../services/fuxi/core/sources/apply-request.ts';
import type { ApplyInput } from '../../services/fuxi/repository-contract.ts';
import { namesSource } from '../../services/fuxi/source-contract.ts';
import { type TryInput, type TryProgress, type TryResult, tryInputSchema } from '../../services/fuxi/try-contract.ts';
import { invalidDocument } from '../invalid-document.ts';
import { planWithoutMistakes } from './fuxi-apply.ts';
import { WAITED_FOR_OPTIONS } from './job-activities.ts';
import { fetchRepository, withSourceLine } from './repository-from-source.ts';
import { runPlannedTrial } from './run-trials.ts';
import { withDetails } from './with-details.ts';
import { sourceOfRun } from './with-source.ts';

const { planTrials } = proxyActivities<Activities>(WAITED_FOR_OPTIONS);
const progressQuery = defineQuery<TryProgress>('progress');

const TITLE = 'Trials of a repository';

export async function fuxiTry(input: TryInput): Promise<TryResult> {
  const progress: TryProgress = { started: [], trials: [], diff: { outputs: [], notes: [] } };
  setHandler(progressQuery, () => progress, { description: 'The jobs that it has started, and the outcomes and diffs so far' });
  const { date, ...given } = parseInput(input);
  return await withDetails(TITLE, withSourceLine(describeTryResult), async () => {
    const request = await fetchRepository(given);
    // An older commit may be tried.
    const { jobs, affected, unchangedMirrors } = await planWithoutMistakes({ ...request, force: true });
    const choices = { jobs, affected, unchangedMirrors, date };
    const planned = await planTrials.executeWithOptions({ summary: 'write the documents of the trials' }, [request, choices]);
    for (const each of planned) {
      const done = progress.trials.length > 0 ? describeTryResult(progress) : undefined;
      setCurrentDetails(
        withCodeBlocks(`**${TITLE}**: ${progress.trials.length + 1} of ${planned.length}`, `trying ${each.edited.job}`, done),
      );
      progress.trials.push(await runPlannedTrial(progress, each));
    }
    return { trials: progress.trials, diff: progress.diff, ...sourceOfRun() };
  });
}

/** Failure: InvalidJob. */
function parseInput(input: unknown): ApplyInput & Pick<TryInput, 'date'> {
  const { data, error } = (namesSource(input) ? sourceTrySchema : tryInputSchema).safeParse(input);
  if (!data) throw invalidDocument('InvalidJob', schemaProblems(error));
  return data;
}
