import { ApplicationFailure } from '@temporalio/activity';
import { describeProblems } from '../../services/base/problems.ts';
import type { Problem } from '../../services/dayu/contract.ts';

/** The failure for an expand or shrink document that the cluster's current state does not allow. */
export function invalidNodeChange(type: 'InvalidExpand' | 'InvalidShrink', problems: Problem[]): ApplicationFailure {
  return ApplicationFailure.create({ nonRetryable: true, type, message: describeProblems(problems), details: [problems] });
}
