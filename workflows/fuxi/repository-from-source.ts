/** Turns the input of an apply or a plan that names a source into one with the repository's documents. */

import { deprecatePatch, workflowInfo } from '@temporalio/workflow';
import { schemaProblems } from '../../services/base/problems.ts';
import { repositoryContentSchema, sourceApplySchema } from '../../services/fuxi/core/sources/apply-request.ts';
import { fetchedIn, sourceNotesIn } from '../../services/fuxi/core/sources/describe-source.ts';
import type { ApplyInput, PlanProblem } from '../../services/fuxi/repository-contract.ts';
import { namesSource } from '../../services/fuxi/source-contract.ts';
import { invalidDocument } from '../invalid-document.ts';
import { withSource } from './with-source.ts';

/** Any other input is returned as it is. Failures: InvalidJob, and those of `withSource`. */
export async function fetchRepository(input: ApplyInput): Promise<ApplyInput> {
  if (!namesSource(input)) return input;
  deprecatePatch('sources');
  const { data: request, error } = sourceApplySchema.safeParse(input);
  if (!request) throw invalidDocument('InvalidJob', schemaProblems(error));
  const { source, ...fields } = request;
  return await withSource({ kind: 'repository', source, quotaGroup: fields.quotaGroup, user: fields.user }, ({ content }) => {
    const { data: repository, error: contentError } = repositoryContentSchema.safeParse(content);
    if (!repository) throw invalidDocument('InvalidJob', schemaProblems(contentError));
    return { ...fields, ...repository };
  });
}

/** The notes about the files that were left out. */
export const sourceWarnings = (): PlanProblem[] =>
  (fetchedIn(workflowInfo().memo)?.notes ?? []).map((message) => ({ level: 'warning', message }));

/** Begins the details of the workflow with its commit, if it has a source. */
export const withSourceLine =
  <Result>(describe: (result: Result) => string) =>
  (result: Result): string =>
    [...sourceNotesIn(workflowInfo().memo).slice(0, 1), describe(result)].join('\n');
