/** The activity of `fuxiDiff`. It compares columns and files, and writes the document of a job that compares the rows of the files that differ. */

import { describeProblems } from '../../../services/base/problems.ts';
import { quotedName } from '../../../services/base/sql-quote.ts';
import { signedJob } from '../../../services/fuxi/client.ts';
import { changedColumns, type DiffSide, diffQuery, rowChanges, usableKey } from '../../../services/fuxi/core/diff/diff-query.ts';
import { describeExport } from '../../../services/fuxi/core/document/connection-fields.ts';
import { parseJob } from '../../../services/fuxi/core/document/document.ts';
import { isExport } from '../../../services/fuxi/core/document/job.ts';
import { describeChanges } from '../../../services/fuxi/core/record/describe-changes.ts';
import { isDated } from '../../../services/fuxi/core/schedule/job-dates.ts';
import type { TriedTable } from '../../../services/fuxi/tables-contract.ts';
import { type OutputDiff, type RunRequest, type TrialDiff, whyNoTrial } from '../../../services/fuxi/trials-contract.ts';
import type { AceServices } from '../../ace/services.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { admitJob } from '../admit/admit-job.ts';
import { asJobFailure, refuse } from '../failures.ts';
import type { FuxiServices } from '../services.ts';
import { admitRequest } from './admit-request.ts';
import { type Comparison, compareDirectory } from './compare-directory.ts';
import { asOutdated, assertUpToDate } from './outdated-trial.ts';
import { changedTargets, noTrial, readTrial, type StoredTrial } from './stored-trial.ts';

interface DiffPlan extends TrialDiff {
  /** Its task `rows<n>` is for the n-th output. */
  job?: object;
}

function compareTable({ publish: { runId }, targets, rows }: StoredTrial, { name, before, after }: TriedTable): Comparison {
  const sideOf = ({ columns, files }: TriedTable['after'], only: string): DiffSide => ({
    columns,
    from: files > 0 ? `${name.split('.').map(quotedName).join('.')} at (version => '${runId} ${only}')` : undefined,
  });
  const loads = targets.filter(({ output }) => output.location === name);
  const { keys, key = keys?.[name] } = rows[loads[0]!.task]!;
  const partitionColumns = loads.length > 1 ? Object.keys(loads[0]!.output.partition!) : [];
  return {
    diff: { name, isNew: !before },
    key: key && [...new Set([...partitionColumns, ...key])],
    sides: [before ? sideOf(before, 'removed') : { columns: [] }, sideOf(after, 'added')],
  };
}

/** Failures: TrialOutdated, and those of `admitRequest`. */
export function createPlanDiff(services: FuxiServices & Pick<AceServices, 'jobSigner'>) {
  async function plan(request: RunRequest, workflowId: string): Promise<DiffPlan> {
    const { run, assertMay, assertMayRun } = await admitRequest(services, request);
    const problem = whyNoTrial(request.job, run.document, run.status === 'succeeded');
    if (problem) throw refuse('InvalidJob', problem);
    const trial = await readTrial(services.pangu, String(run.document.promotes ?? run.runId).replaceAll('/', ''));
    const { quotaGroup } = run.identity;
    if (trial?.publish.lineage.run.quotaGroup !== quotaGroup) throw noTrial();
    assertMay(
      'read',
      trial.targets.map(({ output }) => output),
    );

    const parsed = parseJob(isDated(run.document) ? { date: trial.publish.lineage.run.date, ...run.document } : run.document);
    if (!parsed.ok) throw refuse('InvalidJob', describeProblems(parsed.problems));
    if (request.preview) {
      // The request's signature counts, because a trial outlives its own.
      const { job, resolved } = await admitJob({ ...services, submitters: undefined }, parsed.job, parsed.job).catch(asOutdated);
      assertMayRun(resolved);
      await assertUpToDate(services, job, trial).catch(asOutdated);
      return { outputs: [], notes: [] };
    }

    const comparisons = trial.tables.map((table) => compareTable(trial, table));
    for (const publication of trial.publish.publications) comparisons.push(await compareDirectory(services, trial, publication));
    const [tasks, pipes]: [Record<string, object>, object[]] = [{}, []];
    const outputs = comparisons.map(({ diff, sides = [], key: wanted }, i): OutputDiff => {
      const [before, after] = sides;
      if (!before || !after) return { ...diff, columns: [] };
      const known = sides.filter(({ columns }) => columns.length > 0);
      const key = usableKey(known, wanted);
      if (before.from || after.from) tasks[`rows${i}`] = { run: { sql: diffQuery(before, after, key) }, result: true, cache: false };
      for (const { from, sources = [] } of sides)
        for (const source of sources) pipes.push({ source, destination: { accessPoint: `rows${i}:${from}` } });
      return { ...diff, key, columns: known.length === 2 ? changedColumns(before, after) : [], rows: rowChanges([]) };
    });

    const changed = await changedTargets(services, trial);
    const exports = Object.values(parsed.job.tasks)
      .map(({ program }) => program)
      .filter(isExport);
    const notes = [
      ...trial.notes,
      ...comparisons.flatMap(({ note }) => note ?? []),
      ...exports.map((program) => `a promotion also exports to ${describeExport(program)}, which is not compared`),
      ...(changed.length > 0 ? [`${describeChanges(changed)} since the trial, so it can't be promoted`] : []),
    ];
    if (Object.keys(tasks).length === 0) return { outputs, notes };
    const job = { name: `${trial.publish.lineage.run.job.slice(0, 90)}.diff`, user: request.user, quotaGroup, tasks, pipes };
    const { jobSigner, submitters } = services;
    return { outputs, notes, job: jobSigner ? signedJob(jobSigner, job, { cluster: submitters!.cluster, workflowId }) : job };
  }

  return ({ request, jobId }: { request: RunRequest; jobId: string }): Promise<DiffPlan> =>
    withHeartbeats(() => plan(request, jobId)).catch((error) => Promise.reject(asJobFailure(error, 'comparing')));
}
