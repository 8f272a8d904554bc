/** Compares what has made an output with what its job's schedule would run now. The calendar, `lineage` and `plan` share these rules. */

import { ignoreCodes } from '../../../services/base/errors.ts';
import { mapInParallel } from '../../../services/base/in-parallel.ts';
import { onDemand } from '../../../services/base/on-demand.ts';
import type { Job } from '../../../services/fuxi/core/document/job.ts';
import { compareRecord } from '../../../services/fuxi/core/record/compare.ts';
import { nameOf } from '../../../services/fuxi/core/record/describe-changes.ts';
import type { JsonObject } from '../../../services/fuxi/core/schedule/job-dates.ts';
import { isManifest } from '../../../services/fuxi/project-contract.ts';
import { recordedPrograms } from '../../../services/lineage/client.ts';
import type { CheckedRecord, LineageRecord } from '../../../services/lineage/contract.ts';
import { outputName } from '../../../services/lineage/core/locations.ts';
import { type Finding, stale, unknown } from '../../../services/repair/core/findings.ts';
import { ranWith } from '../../../services/repair/core/periods.ts';
import { areSameParameters } from '../../../services/shennong/core/schedule-parameters.ts';
import type { LedgerRun } from '../../../services/shennong/jobs-contract.ts';
import { comparableWith } from '../record/before-manifests.ts';
import { withFileNames } from '../record/explain-files.ts';
import { hasSamePrograms, isSamePipeline, pipelineOf } from './pipeline-programs.ts';
import type { Sources } from './sources.ts';

/** @param records those of the run's period */
export async function pipelineFindings(
  sources: Sources,
  document: JsonObject,
  run: LedgerRun,
  records: readonly CheckedRecord[],
): Promise<Finding[]> {
  const ran = run.facts?.pipeline;
  if (!ran) return [unknown('its run has not recorded a version of the pipeline')];
  const deployed = pipelineOf(document);
  const isCurrent =
    isSamePipeline(ran, deployed) ||
    (await hasSamePrograms(sources, run, deployed, records).catch(ignoreCodes('PermissionDenied', 'EACCES')));
  return isCurrent ? [] : [stale('another version of the pipeline is deployed')];
}

/** Returns a function for the records of one date, and the tasks that make their outputs now. No registry is asked, so an image counts by its name. */
export function recordComparer(sources: Sources, job: Job): (record: LineageRecord, task: string) => Promise<Finding[]> {
  const programs = onDemand(() => sources.programs(job).catch(ignoreCodes('PermissionDenied', 'EACCES')));
  return async (record, maker) => {
    if (!areSameParameters(record.parameters, job.parameters ?? {})) return [stale(ranWith(record.parameters))];
    if (record.task !== maker) return [stale(`${outputName(record.output)} now comes from the task ${maker}`)];
    const present = await programs.get();
    if (!present) return [unknown('you may not read its programs')];
    const findings = await mapInParallel(recordedPrograms(record), 1, async ([task, recorded]) => {
      if (!present[task]) return [stale(`the task ${task} was removed`)];
      const { unrecorded, ...comparable } = comparableWith(recorded, present[task]);
      const changes = compareRecord('freshness', recorded, comparable);
      const changed = await withFileNames(changes, recorded, present[task], sources.programFiles);
      // Only a schedule that was applied after the upgrade has a manifest.
      const mayHaveReadMore = unrecorded.length > 0 && isManifest(job.tasks[task]!.programs);
      const unknowns = mayHaveReadMore ? [unknown(`task ${task}: an older version of Feitian has not recorded which files it read`)] : [];
      return [...changed.map((change) => stale(`task ${task}: ${nameOf(change)} changed`)), ...unknowns];
    });
    return findings.flat();
  };
}
