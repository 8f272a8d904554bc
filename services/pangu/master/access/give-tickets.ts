import { systemClock } from '../../../base/clock.ts';
import type { CallContext } from '../../../kuafu/contract.ts';
import type { TicketOperation } from '../../core/ticket.ts';
import type { LocatedChunk } from '../../master-contract.ts';
import type { MasterContext } from '../context.ts';

/** Returns a function that adds a ticket (the signed permission that chunk servers demand) to a chunk's location. Check permissions first. */
function ticketFor({ tickets }: MasterContext, { caller }: CallContext, operation: TicketOperation) {
  return <T extends { chunk: string }>(location: T): T & { ticket?: string } =>
    tickets
      ? { ...location, ticket: tickets.make({ chunk: location.chunk, operation, token: caller.token }, systemClock.nowMs()) }
      : location;
}

/** Wraps a handler whose reply lists chunks, and adds a read ticket to each. */
export function withReadTickets(context: MasterContext) {
  return <Request, Reply extends { chunks: LocatedChunk[] }>(handle: (request: Request, call: CallContext) => Promise<Reply>) =>
    async (request: Request, call: CallContext): Promise<Reply> => {
      const reply = await handle(request, call);
      return { ...reply, chunks: reply.chunks.map(ticketFor(context, call, 'read')) };
    };
}

/** Wraps a handler whose reply names one chunk, and adds a ticket for that chunk. */
function withTicket(operation: TicketOperation) {
  return (context: MasterContext) =>
    <Request, Reply extends { chunk: string; ticket?: string | undefined }>(
      handle: (request: Request, call: CallContext) => Promise<Reply>,
    ) =>
    async (request: Request, call: CallContext): Promise<Reply> =>
      ticketFor(context, call, operation)(await handle(request, call));
}

export const withReadTicket = withTicket('read');
export const withWriteTicket = withTicket('write');
