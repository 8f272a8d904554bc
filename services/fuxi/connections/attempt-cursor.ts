import type { PanguClient } from '../../pangu/contract.ts';
import type { AttemptOutcome } from '../batch-contract.ts';
import { CURSOR_BYTES_MAX, type CursorFile, cursorPath } from '../connections-contract.ts';
import { FuxiError, NO_WINNER } from '../contract.ts';
import type { AttemptAssignment } from '../runner/messages.ts';
/** The cursor that an attempt begins with, and a way to save the next one for the job's publication. */
export interface AttemptCursor {
  value: string | undefined;
  movedBy: string | undefined;
  /** Errors: InvalidJob. */
  save(next: string | undefined, outcome?: AttemptOutcome): Promise<void>;
}

export async function openCursor({ job, task, attempt }: AttemptAssignment, pangu: PanguClient): Promise<AttemptCursor> {
  const given: CursorFile = JSON.parse(String(await pangu.readFile(cursorPath(job.runId, task, 'given'))));
  return {
    value: given.value,
    movedBy: given.start?.movedBy,
    async save(value = given.value, { hasNoFiles } = {}) {
      if (Buffer.byteLength(value ?? '') > CURSOR_BYTES_MAX)
        throw new FuxiError('InvalidJob', `the cursor has more than ${CURSOR_BYTES_MAX >> 10} KiB as JSON`);
      await pangu.writeFile(cursorPath(job.runId, task, hasNoFiles ? NO_WINNER : attempt), JSON.stringify({ ...given, value }));
    },
  };
}
