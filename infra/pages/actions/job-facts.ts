import { describeProblems } from '../../../services/base/problems.ts';
import { describeExport } from '../../../services/fuxi/core/document/connection-fields.ts';
import { type DeclaredOutput, declaredOutputs } from '../../../services/fuxi/core/document/declared-data.ts';
import { parseJob } from '../../../services/fuxi/core/document/document.ts';
import { isExport } from '../../../services/fuxi/core/document/job.ts';
import { describeParameters } from '../../../services/fuxi/core/document/run-fields.ts';
import type { JsonObject } from '../../../services/fuxi/core/schedule/job-dates.ts';
import { outputName, plainPath } from '../../../services/lineage/core/locations.ts';
import type { Content } from '../html.ts';
import { facts, lines } from '../widgets.ts';

/** What a run of this document is for, and what it writes. Throws if the document is invalid. */
export function jobFacts(document: JsonObject): Content {
  const parsed = parseJob(document);
  if (!parsed.ok) throw new Error(describeProblems(parsed.problems));
  const { job } = parsed;
  return facts({
    'For the date': job.date?.replace('T', ' '),
    Parameters: describeParameters(job.parameters),
    Group: job.quotaGroup,
    Outputs: job.pipeline ? "those of the pipeline's steps" : lines(declaredOutputs(job).map(describeOutput)),
    'Exports to': lines(Object.values(job.tasks).flatMap(({ program }) => (isExport(program) ? describeExport(program) : []))),
  });
}

function describeOutput(output: DeclaredOutput): string {
  if ('directory' in output) return `writes ${plainPath(output.directory)}`;
  const { table: location, partition, key, append } = output;
  return `${key ? 'merges into' : append ? 'appends to' : 'replaces'} ${outputName({ location, partition })}`;
}
