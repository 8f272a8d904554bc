import { ApplicationFailure, setCurrentDetails } from '@temporalio/workflow';
import { codeBlock } from '../services/base/code-block.ts';
import { describeProblem, describeProblems, type Problem } from '../services/base/problems.ts';

/** For a workflow whose input is invalid: shows the problems in Temporal's Web UI. @returns the failure to throw */
export function invalidDocument(type: `Invalid${string}`, problems: readonly Problem[]): ApplicationFailure {
  setCurrentDetails([`**${type}**`, '', ...codeBlock(problems.map(describeProblem).join('\n'))].join('\n'));
  return ApplicationFailure.create({ nonRetryable: true, type, message: describeProblems(problems), details: [problems] });
}
