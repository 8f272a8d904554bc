import { mayRead } from '../../activities/fuxi/schedule/match-outputs.ts';
import { mapInParallel } from '../../services/base/in-parallel.ts';
import type { DeclaredInput } from '../../services/fuxi/core/document/declared-data.ts';
import type { Job } from '../../services/fuxi/core/document/job.ts';
import { type JsonObject, mentionsHour } from '../../services/fuxi/core/schedule/job-dates.ts';
import { watchedDays, watchedInputs } from '../../services/fuxi/core/schedule/watched-inputs.ts';
import type { Output } from '../../services/lineage/contract.ts';
import { outputName } from '../../services/lineage/core/locations.ts';
import { writtenOutputs } from './job-outputs.ts';
import type { Sources } from './sources.ts';

/** Why a document can't run by its `schedule.onChange`. @param jobs those of the watched days @param undeclared inputs and outputs that no document names */
export function watchProblem(
  document: JsonObject,
  jobs: readonly Job[],
  undeclared: { inputs: DeclaredInput[]; outputs: Output[] } = { inputs: [], outputs: [] },
): string | undefined {
  const advice = 'list the files and tables to watch in "schedule.onChange"';
  if (mentionsHour(document)) return 'it uses the hour, but "onChange" runs a job for whole days; use "cron" with "after"';
  const inputs = jobs.flatMap((job) => watchedInputs(document, job)).concat(undeclared.inputs);
  if (inputs.length === 0) return `its document names no input; ${advice}`;
  const outputs = [...jobs.flatMap(writtenOutputs), ...undeclared.outputs];
  const own = outputs.find((output) => inputs.some((input) => mayRead(input, output)));
  return own && `it would start itself, because it watches its own output ${outputName(own)}; ${advice}, without that one`;
}

export async function findWatchProblem({ jobAt }: Sources, document: JsonObject): Promise<string | undefined> {
  return watchProblem(document, await mapInParallel(watchedDays(document, Date.now()), 1, (day) => jobAt(document, day)));
}
