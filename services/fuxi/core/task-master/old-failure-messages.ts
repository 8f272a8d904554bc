/** Releases before 0.3 recorded only a failure's message. Their histories must replay with the same decisions, so these patterns never change. */
import { tryOr } from '../../../base/errors.ts';
import type { FailureFacts } from '../../batch-contract.ts';
import { KEPT_DIRECTORY } from '../reuse/kept-outputs.ts';

export const factsOfOldFailure = (message: string): FailureFacts => ({
  hasNoErrorText: /^(killed by|exit code \d+( \(with .*\))?$)/.test(message),
  isKeptOutputLost: message.includes(`${KEPT_DIRECTORY}/`),
  suggestion: suggestionIn(message),
});

function suggestionIn(message: string): FailureFacts['suggestion'] {
  const [, advice, table] = /What helps is "table": (\{.*\}) beside the "format" of (.+)$/s.exec(message) ?? [];
  return advice === undefined ? undefined : tryOr(() => ({ table: table!, types: { ...JSON.parse(advice).types } }), undefined);
}
