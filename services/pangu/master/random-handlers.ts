import type { CallContext } from '../../kuafu/contract.ts';
import type { Named } from './access/file-access.ts';
import { readers, writers } from './access/give-tickets.ts';
import type { MasterContext, Request as RequestOf } from './context.ts';
import { randomAllocate } from './ops/random-allocate.ts';
import { randomClonePrepare, randomClonePublish } from './ops/random-clone.ts';
import { randomCommit } from './ops/random-commit.ts';
import { randomCreate } from './ops/random-create.ts';
import { randomDiscard } from './ops/random-discard.ts';
import { randomLocate } from './ops/random-locate.ts';
import { bumpVersion, randomMend, randomShort } from './ops/random-mend.ts';
import { randomOpen } from './ops/random-open.ts';
import { randomCutDone, randomTruncate } from './ops/random-truncate.ts';

type Operation<Request, Reply> = (context: MasterContext, request: Request) => Promise<Reply>;
type Handler<Request, Reply> = (request: Request, call: CallContext) => Promise<Reply>;

/** The functions of handlers.ts that turn operations into handlers. */
interface Ways {
  handle<Request, Reply>(op: Operation<Request, Reply>): Handler<Request, Reply>;
  handleAs<Request, Reply>(op: (context: MasterContext, request: Request, owner: string) => Promise<Reply>): Handler<Request, Reply>;
  handleFile<Request extends Named, Reply>(operation: string, op: Operation<Request, Reply>): Handler<Request, Reply>;
}

export function randomHandlers(context: MasterContext, { handle, handleAs, handleFile }: Ways) {
  const assertMay = (operation: string) => handleFile(operation, async (_context, _request: Named) => {});
  return {
    randomCreate: handleAs(randomCreate),
    randomOpen: handle(randomOpen),
    randomAllocate: writers(context)(handleFile('write', randomAllocate)),
    randomLocate: readers(context)(handleFile('read', randomLocate)),
    randomCommit: handleFile('write', randomCommit),
    randomTruncate: handleFile('write', randomTruncate),
    randomCutDone: handleFile('write', randomCutDone),
    randomDiscard: handleFile('write', randomDiscard),
    randomClonePrepare: async (request: RequestOf<'randomClonePrepare'>, call: CallContext) => {
      await assertMay('read')({ file: request.file }, call);
      // Only the writer may clone an open file, and an epoch is easy to guess.
      if (request.epoch !== undefined) await assertMay('write')({ file: request.file }, call);
      return handleAs(randomClonePrepare)(request, call);
    },
    randomClonePublish: handleAs(randomClonePublish),
    bumpVersion: writers(context)(handleFile('write', bumpVersion)),
    randomShort: handleFile('read', randomShort),
    randomMend: handleFile('write', randomMend),
  };
}
