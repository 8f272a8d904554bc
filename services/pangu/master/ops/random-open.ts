import { PanguError } from '../../contract.ts';
import type { RandomOpened } from '../../random-contract.ts';
import type { MasterContext } from '../context.ts';
import { reopenForWrite } from '../files/reopen.ts';
import { recoverRandomFile } from '../random/random-recovery.ts';

/** Opens an existing random-access file for a new writer, after recovering it from a failed one. `missing` is the error text if recovery fails. */
export function randomOpen(context: MasterContext, request: { requestId: string; path: string; writer?: string }): Promise<RandomOpened> {
  return reopenForWrite(context, request, {
    check: ({ kind }) => {
      if (kind !== 'random')
        throw new PanguError('EBADF', `${request.path} is of kind ${kind}; only random files can be written at any offset`);
    },
    recover: recoverRandomFile,
    missing: 'a chunk has no replica on a running server, or fewer than its minReplicas; feitian fs fsck names it',
    opened: async (_tx, { id, size, chunkBytes, minReplicas }, epoch) => ({ file: id, epoch, size, chunkBytes, minReplicas }),
  });
}
