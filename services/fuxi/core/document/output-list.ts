/** A task's `output` can be a list, of one SQL table, one directory and any exports. */

import type { ReportProblem } from '../../../base/problems.ts';
import type { TaskSpec } from './document-schema.ts';
import type { OutputSpec } from './task-fields.ts';

type Outputs = Pick<TaskSpec, 'output'>;

/** Each output with its path in the document. */
export const givenOutputsOf = ({ output = [] }: Outputs, at = ''): { given: OutputSpec; path: string }[] =>
  [output].flat().map((given, i) => ({ given, path: Array.isArray(output) ? `${at}.output[${i}]` : `${at}.output` }));

/** The outputs that are more than a path. */
export const outputFieldsOf = ({ output = [] }: Outputs): Exclude<OutputSpec, string>[] =>
  [output].flat().filter((each) => typeof each === 'object');

export const isSqlTableOutput = (given: OutputSpec): boolean => typeof given === 'object' && given.table !== undefined && !given.connection;

export function checkOutputList(spec: Outputs, at: string, refuse: ReportProblem): void {
  if (!Array.isArray(spec.output)) return;
  const fields = outputFieldsOf(spec);
  if (fields.some(({ files, schema }) => files ?? schema)) refuse(`${at}.output`, 'can\'t be a list if it has "files" or a "schema"');
  if (fields.filter(isSqlTableOutput).length > 1)
    refuse(`${at}.output`, 'has two SQL tables; let another task read this one, and load the second');
  if (new Set(fields.flatMap(({ key }) => key?.toSorted().join() ?? [])).size > 1)
    refuse(`${at}.output`, 'has different keys; give each "key" the same columns');
}
