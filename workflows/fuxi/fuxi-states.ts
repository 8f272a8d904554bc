import { proxyActivities } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { schemaProblems } from '../../services/base/problems.ts';
import { describeStates } from '../../services/repair/core/describe-states.ts';
import { type StatesAnswer, type StatesRequest, statesRequestSchema } from '../../services/repair/question-contract.ts';
import { invalidDocument } from '../invalid-document.ts';
import { WAITED_FOR_OPTIONS } from './job-activities.ts';
import { withMarkdownDetails } from './with-details.ts';

const { readStates } = proxyActivities<Activities>(WAITED_FOR_OPTIONS);

/** Answers questions about the states of outputs and jobs. It changes nothing. */
export async function fuxiStates(input: StatesRequest): Promise<StatesAnswer> {
  const { data: request, error } = statesRequestSchema.safeParse(input);
  if (!request) throw invalidDocument('InvalidRequest', schemaProblems(error));
  return await withMarkdownDetails('States', describeStates, () =>
    readStates.executeWithOptions({ summary: "read the states, with the caller's rights" }, [request]),
  );
}
