import { jobDirectory } from '../../../services/fuxi/contract.ts';
import { decodeJob, type EncodedJob } from '../../../services/fuxi/core/document/encoding.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import { waitsForInput } from '../../../services/fuxi/core/document/task-graph.ts';
import { compareRecord } from '../../../services/fuxi/core/record/compare.ts';
import type { Versions } from '../../../services/fuxi/core/record/dependency.ts';
import { filterVersions, keyOf } from '../../../services/fuxi/core/record/dependency.ts';
import { describeChanges } from '../../../services/fuxi/core/record/describe-changes.ts';
import type { KeptTask } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { describeKeyForecast, exceedsCallsMax } from '../../../services/fuxi/core/reuse/key-counts.ts';
import { FRESH_RUN, hasShuffle, skipsByInstance } from '../../../services/fuxi/core/reuse/skipping.ts';
import { FORECAST_SIGNED_ID, type JobForecast, type TaskForecast } from '../../../services/fuxi/forecast-contract.ts';
import { admitJob, admittedPrograms } from '../admit/admit-job.ts';
import { asJobFailure } from '../failures.ts';
import { forecastQuery } from '../keyed-query/forecast-query.ts';
import { abandonedInputWarnings } from '../plan/abandoned-inputs.ts';
import { numbersAsTextWarnings } from '../plan/numbers-as-text.ts';
import { pinImages } from '../plan/pin-images.ts';
import { uninstalledLibraryWarnings } from '../plan/uninstalled-libraries.ts';
import { uploadsIn, withFileNames } from '../record/explain-files.ts';
import type { TaskPrograms } from '../record/observe-program.ts';
import { examineTask } from '../record/observe-task.ts';
import type { FuxiServices } from '../services.ts';
import { forecastKeys } from './forecast-keys.ts';
import { forecastTaskWarnings } from './forecast-warnings.ts';
import { findKeptScope, keptRunsOf, readIndexes } from './kept-indexes.ts';
import { planOrSkip, whyRuns } from './plan-or-skip.ts';
import { describeSavedWork } from './saved-work.ts';
import { type SkipRequest, skipTasks, type Verdict } from './skip-tasks.ts';

const ALL_KEYED = 'each of its inputs is keyed';

/** The activity that tells which tasks `planJob` would skip, and what it would warn of. It changes nothing. Failures: those of `planJob`. */
export function createForecastJob(services: FuxiServices) {
  return async function forecastJob({ runId, job: encoded }: { runId: string; job: EncodedJob }): Promise<JobForecast> {
    const parsed = decodeJob(encoded);
    const { pangu } = services;
    const admitted = await pinImages(services, await admitJob(services, parsed, parsed, FORECAST_SIGNED_ID));
    const { job, resolved } = admitted;
    try {
      const scope = await findKeptScope(services, job, { fresh: job.fresh, continues: undefined });
      const request = {
        runId,
        job,
        programs: await admittedPrograms(pangu, admitted),
        indexes: await readIndexes(pangu, scope),
      };
      const forecast: JobForecast = {};
      const saving = { ...scope.saving!, shared: {} };
      const replaced = (await services.otherRuns?.replacedOutputNotes(job)) ?? [];
      const abandoned = await abandonedInputWarnings(services, resolved);
      const uninstalled = await uninstalledLibraryWarnings(pangu, job);
      const numbersAsText = await numbersAsTextWarnings(services, resolved, { isForecast: true });
      const ofJob = [...admitted.warnings, ...replaced, ...abandoned, ...uninstalled, ...numbersAsText];
      for (const [name, verdict] of await skipTasks(services, request)) {
        const ofTask = await forecastTaskWarnings(services, { runId, job, resolved }, name, verdict);
        const task = job.tasks[name]!;
        const { outcome, because } = await forecastTask(services, request, task, verdict);
        const examined = verdict.kind === 'undecided' ? verdict.examined : undefined;
        const saved = task.cache && examined && (await describeSavedWork(pangu, { runId, task, examined, saving }));
        const ofKeys = { runId, task, programs: request.programs[name]!, examined, keptRuns: keptRunsOf(request.indexes, name), scope };
        const keys = task.cacheKey && outcome !== 'skipped' ? await forecastKeys(services, ofKeys) : undefined;
        const called = keys && `${outcome === 'depends' ? 'otherwise ' : ''}${describeKeyForecast(keys)}`;
        const ofQuery = task.queryKey && (await forecastQuery(services, job, task));
        const refusal = ofQuery?.problem ? `a run would fail: "cache.by": ${ofQuery.problem}` : keys && exceedsCallsMax(task, keys);
        const warnings = [...(name === job.order[0] ? ofJob : []), ...ofTask, ...(refusal ? [`${name}: ${refusal}`] : [])];
        forecast[name] = {
          outcome,
          because: [because, called, saved, ofQuery && !ofQuery.problem && (ofQuery.limit ?? ALL_KEYED)].filter(Boolean).join('; '),
          ...(keys && { keys }),
          ...(warnings.length > 0 && { warnings }),
        };
      }
      return forecast;
    } catch (error) {
      throw asJobFailure(error, 'planning');
    } finally {
      await pangu.rm(jobDirectory(runId), { recursive: true, force: true, skipTrash: true });
    }
  };
}

async function forecastTask(services: FuxiServices, request: SkipRequest, task: Task, verdict: Verdict): Promise<TaskForecast> {
  const { runId, programs, indexes } = request;
  const runs = (because: string): TaskForecast => ({ outcome: 'runs', because });
  if (verdict.kind === 'skipped') return { outcome: 'skipped', because: verdict.plan.skipping!.because! };
  if (verdict.kind === 'never') return runs(`never skipped: ${verdict.because}`);
  const { isFresh, examined, waitsFor = [] } = verdict;
  const keptRuns = keptRunsOf(indexes, task.name);
  if (isFresh) return runs(FRESH_RUN);
  if (keptRuns.length === 0) return runs('runs: no earlier output is kept');
  if (examined) {
    const skippable = { runId, task, examined, keptRuns, isFresh };
    if (!skipsByInstance(task) || waitsForInput(task)) return runs(`${await whyRuns(services, skippable)}`);
    // Only its plan tells how many of its instances are skipped.
    return runs((await planOrSkip(services, skippable)).tasks[task.name]!.skipping!.because!);
  }
  // A task in `needs` may still create the files that this one reads.
  const own = programs[task.name]!;
  const known = task.needs || task.mirrors ? own.versions : (await examineTask(services, runId, task, own)).versions;
  const change = await describeKnownChange(services, keptRuns, own, known);
  if (change) return runs(`runs again: ${change}`);
  if (hasShuffle(task)) return runs(`runs again: it has a shuffle, and comes after ${waitsFor.join(', ')}`);
  const conditions = waitsFor.map((name) =>
    task.needs?.includes(name)
      ? `${name} is skipped`
      : task.afterChecks?.includes(name)
        ? `${name} pass`
        : task.mirrors?.includes(name)
          ? `${name} changes none of its tables`
          : `${name} gives the same output`,
  );
  return { outcome: 'depends', because: `skipped if ${conditions.join(', and ')}` };
}

/** Why no kept run can serve, as far as the present versions are `known`. Undefined if one may. */
export async function describeKnownChange(
  { pangu }: FuxiServices,
  keptRuns: readonly KeptTask[],
  programs: TaskPrograms,
  known: Versions,
): Promise<string | undefined> {
  const changes = keptRuns.map(({ key }) => {
    const comparable = filterVersions(key.versions, ({ kind, id }) => keyOf(kind, id) in known);
    return compareRecord('skip', comparable, { ...programs, versions: known });
  });
  if (!changes[0] || changes.some((each) => each.length === 0)) return undefined;
  return describeChanges(await withFileNames(changes[0], keptRuns[0]!.key.versions, programs, uploadsIn(pangu)));
}
