/** Says for each period of one job what it reads and writes, and what another run of it would risk. */

import { type DeclaredInput, declaredInputs } from '../../fuxi/core/document/declared-data.ts';
import type { Job } from '../../fuxi/core/document/job.ts';
import { isDatabasePath } from '../../lineage/core/locations.ts';
import type { PeriodRecords } from './check-periods.ts';
import type { PeriodWrites } from './earlier-rows.ts';
import type { JobHistory } from './job-history.ts';
import { mergedOutputs, rereadExports, writtenOutputs } from './job-outputs.ts';
import type { DeclaredPeriod } from './link-periods.ts';
import { mayRead, outputKey } from './match-outputs.ts';
import type { Period } from './periods.ts';
import type { PeriodSteps } from './pipeline-steps.ts';
import type { PresentRead } from './present-reads.ts';
import { recordedData } from './recorded-data.ts';
import { assessRerun } from './rerun-risk.ts';
import { taskGraphOf } from './spare-tasks.ts';

export type JobOwner = Pick<Job, 'quotaGroup' | 'parameters'>;

/** What holds for all periods of a job. */
interface JobFacts {
  history: JobHistory;
  records: PeriodRecords;
  /** For a pipeline, if a run shows its steps. */
  latest: PeriodSteps | undefined;
  presentReads: readonly PresentRead[];
  farFutureJob: Job;
  farFutureInputs: DeclaredInput[];
  isChosen(period: Period): boolean;
  scheduled(name: string): JobOwner | undefined;
}

interface PeriodFacts extends Pick<PeriodWrites, 'job' | 'runs' | 'formerRows' | 'tableOf'> {
  /** The period after its check for staleness. */
  checked: Period;
  /** Those of `job` that can change. */
  inputs: DeclaredInput[];
  /** For a pipeline without known steps: a job without a schedule that has succeeded for the period. */
  formerName: string | undefined;
}

export function periodDeclarer(jobFacts: JobFacts): (period: Period, facts: PeriodFacts) => DeclaredPeriod {
  const { history, records, latest, presentReads, farFutureInputs } = jobFacts;
  const document = history.document!;
  const isPipeline = document.pipeline !== undefined;
  const hasPipes = Array.isArray(document.pipes) && document.pipes.length > 0;
  const graph = isPipeline || hasPipes ? undefined : taskGraphOf(jobFacts.farFutureJob);
  const recorded = recordedData(history, records, latest);
  const mergedBySteps = new Set(latest && mergedOutputs(document, latest.steps).map(({ location }) => location));
  const stepOutputs = latest?.isCurrent ? writtenOutputs(latest.steps).map(outputKey) : undefined;

  return (period, { checked, inputs, formerName, ...writes }) => {
    const { job } = writes;
    const outputs = isPipeline ? recorded.outputsOf(period) : writtenOutputs(job);
    const ownInputs = outputs.filter((output) =>
      isPipeline ? recorded.ownInputs.has(outputKey(output)) : inputs.some((input) => mayRead(input, output)),
    );
    ownInputs.push(...rereadExports(job));
    const merged = isPipeline ? outputs.filter(({ location }) => mergedBySteps.has(location)) : mergedOutputs(document, job);
    const rerun = assessRerun(period, {
      ...writes,
      history,
      records: records.byPeriod.get(period.period) ?? [],
      steps: latest?.linked,
      ...(isPipeline && !latest && { unknownSteps: { formerName } }),
      ownInputs,
      presentReads,
      graph,
    });
    if (isPipeline && (!latest || latest.isOfOtherVersion)) rerun.checksSteps = true;
    const isChosen = jobFacts.isChosen(period);
    const keys = { outputs: outputs.map(outputKey), ownInputs: ownInputs.map(outputKey), merged: merged.map(outputKey), stepOutputs };
    const changing = new Set(inputs.map(identityOf));
    return {
      node: { ...checked, ...keys, job: history.name, isChosen, isPipeline, ...rerun, upstream: new Map() },
      inputs,
      checkedInputs: declaredInputs(job).filter((input) => !changing.has(identityOf(input))),
      // An outside table has no versions, so nothing counts as made from it.
      outputs: outputs.filter(({ location }) => !isDatabasePath(location)),
      after: (job.after?.jobs ?? []).filter((awaited) => refersToSchedule(awaited, jobFacts.scheduled(awaited.name))),
      recordedInputs: ownInputs,
      farFutureInputs: period.run || isChosen || period.date >= history.scheduledSince! ? undefined : farFutureInputs,
    };
  };
}

/** Each call of `declaredInputs` wraps the job's own objects anew. */
const identityOf = (input: DeclaredInput): object => (input.kind === 'sql' ? input.table : input.file);

/** Whether an entry of `after` means the runs of this schedule. */
const refersToSchedule = ({ group, parameters }: NonNullable<Job['after']>['jobs'][number], other: JobOwner | undefined): boolean =>
  other !== undefined &&
  (group ?? other.quotaGroup) === other.quotaGroup &&
  Object.entries(parameters).every(([name, value]) => (other.parameters?.[name] ?? value) === value);
