import type { CallContext } from '../../kuafu/contract.ts';
import type { FileRef } from './access/file-access.ts';
import { withReadTickets, withWriteTicket } from './access/give-tickets.ts';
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

/** The functions of handlers.ts that turn operations into handlers. `handleAs` passes the caller's name; `handleFile` checks the file's permission. */
interface HandlerFactories {
  handle<Request, Reply>(op: Operation<Request, Reply>): Handler<Request, Reply>;
  handleAs<Request, Reply>(op: (context: MasterContext, request: Request, owner: string) => Promise<Reply>): Handler<Request, Reply>;
  handleFile<Request extends FileRef, Reply>(operation: string, op: Operation<Request, Reply>): Handler<Request, Reply>;
}

/**
 * The master's RPC handlers for random-access files. Chunk servers demand a ticket, so the `with…Ticket` wrappers add one to the reply. A writer
 * confirms a truncation with `randomCutDone`, drops failed replicas with `bumpVersion`, and repairs the under-replicated chunks that `randomShort`
 * lists by adding a replica with `randomMend`.
 */
export function randomHandlers(context: MasterContext, { handle, handleAs, handleFile }: HandlerFactories) {
  const permissionCheck = (operation: string) => handleFile(operation, async (_context, _request: FileRef) => {});
  return {
    randomCreate: handleAs(randomCreate),
    randomOpen: handle(randomOpen),
    randomAllocate: withWriteTicket(context)(handleFile('write', randomAllocate)),
    randomLocate: withReadTickets(context)(handleFile('read', randomLocate)),
    randomCommit: handleFile('write', randomCommit),
    randomTruncate: handleFile('write', randomTruncate),
    randomCutDone: handleFile('write', randomCutDone),
    randomDiscard: handleFile('write', randomDiscard),
    randomClonePrepare: async (request: RequestOf<'randomClonePrepare'>, call: CallContext) => {
      await permissionCheck('read')({ file: request.file }, call);
      // Only the writer may clone an open file. It identifies itself by its lease's epoch, which is easy to guess, so require write permission too.
      if (request.epoch !== undefined) await permissionCheck('write')({ file: request.file }, call);
      return handleAs(randomClonePrepare)(request, call);
    },
    randomClonePublish: handleAs(randomClonePublish),
    bumpVersion: withWriteTicket(context)(handleFile('write', bumpVersion)),
    randomShort: handleFile('read', randomShort),
    randomMend: handleFile('write', randomMend),
  };
}
