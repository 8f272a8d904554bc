import type { FailureFacts } from '../../batch-contract.ts';
import { factsOfOldFailure } from './old-failure-messages.ts';

export const factsOf = ({ facts, message }: { facts?: FailureFacts; message: string }): FailureFacts => facts ?? factsOfOldFailure(message);
