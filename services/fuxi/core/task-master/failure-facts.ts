import { suggestionIn } from '../../../datasets/core/type-mismatch.ts';
import type { FailureFacts } from '../../batch-contract.ts';
import { KEPT_DIRECTORY } from '../reuse/kept-outputs.ts';

export const factsOf = ({ facts, message }: { facts?: FailureFacts; message: string }): FailureFacts => facts ?? factsOfOldFailure(message);

/** Releases before 0.3 recorded only a message. Their histories must replay with the same decisions. */
export const factsOfOldFailure = (message: string): FailureFacts => ({
  hasNoErrorText: /^(killed by|exit code \d+( \(with .*\))?$)/.test(message),
  isKeptOutputLost: message.includes(`${KEPT_DIRECTORY}/`),
  suggestion: suggestionIn(message),
});
