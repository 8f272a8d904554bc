import type { DeclaredInput } from '../../fuxi/core/document/declared-data.ts';
import type { Job } from '../../fuxi/core/document/job.ts';
import { type JsonObject, mentionsHour } from '../../fuxi/core/schedule/job-dates.ts';
import { watchedInputs } from '../../fuxi/core/schedule/watched-inputs.ts';
import type { Output } from '../../lineage/contract.ts';
import { outputName } from '../../lineage/core/locations.ts';
import { writtenOutputs } from './job-outputs.ts';
import { mayRead } from './match-outputs.ts';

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
