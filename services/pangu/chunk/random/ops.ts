import { readBootId } from '../../../base/boot-id.ts';
import { tryOr } from '../../../base/errors.ts';
import { newId } from '../../../base/ids.ts';
import type { CallContext, ServiceHandlers } from '../../../kuafu/contract.ts';
import { ChunkError, type ChunkServerContract } from '../../chunk-contract.ts';
import { encodeChecksums } from '../../core/random-format.ts';
import type { TicketOperation } from '../../core/ticket.ts';
import { crc } from '../../crc.ts';
import type { randomChunkMethods } from '../../random-chunk-contract.ts';
import { type ChunkServerContext, checkNode } from '../context.ts';
import { clone } from './clone.ts';
import { pull } from './pull.ts';

type Handlers = Pick<ServiceHandlers<ChunkServerContract>, keyof typeof randomChunkMethods>;

/**
 * The host's boot id, sent with replies so that writers detect a reboot: unsynced data survives the end of this process, but not a reboot. Without
 * one, an id of this process serves, which changes more often than necessary.
 */
const BOOT = tryOr(readBootId, newId());
/** Clones share chunks until a write copies one. A write waits this long for that copy: far less than its writer waits for this server. */
const COPY_WAIT_MS = 1_000;

/**
 * The chunk server's RPC methods for random-access files (random-chunk-contract.ts). Each checks the caller's permission, then calls the store.
 * `randomCut` zeroes a chunk from an offset on, `randomSums` returns its block checksums, and `randomPull` updates a replica from another one.
 */
export function randomHandlers(context: ChunkServerContext): Handlers {
  const { random: store } = context;
  const check = (request: { node: string }) => checkNode(context, request);
  const permit = async (call: CallContext, operation: TicketOperation, request: { node: string; chunk: string; ticket?: string }) => {
    check(request);
    await context.permission?.check(call.caller, operation, request.chunk, request.ticket);
  };
  return {
    randomMake: async (request) => {
      check(request);
      if (context.draining.on) throw new ChunkError('Draining', `${context.node} is being drained and takes no new chunks`);
      await store.make(request.chunk, request.capacityBytes, request.version);
      return {};
    },
    randomWrite: async (request, call) => {
      await permit(call, 'write', request);
      const { chunk, offset, version, stampMin, stamp, durable } = request;
      const bytes = call.attachment;
      if (crc(bytes) !== request.crc)
        throw new ChunkError('BadChecksum', `bytes for chunk ${chunk} were damaged in transit`, { details: { offset } });
      const stampBefore = await store.write(chunk, { version, stampMin, stamp, offset, bytes, durable, copyWaitMs: COPY_WAIT_MS });
      context.store.traffic.writtenBytes += bytes.length;
      return { boot: BOOT, stampBefore };
    },
    randomCut: async (request, call) => {
      await permit(call, 'write', request);
      return { boot: BOOT, stampBefore: await store.cut(request.chunk, request) };
    },
    randomSync: async (request, call) => {
      await permit(call, 'write', request);
      await store.assertCurrent(request.chunk, request);
      await store.sync();
      return { boot: BOOT };
    },
    randomRead: async (request, call) => {
      await permit(call, 'read', request);
      const bytes = await store.read(request.chunk, request);
      context.store.traffic.readBytes += bytes.length;
      return { body: { crc: crc(bytes) }, attachment: bytes };
    },
    randomSetVersion: async (request) => {
      check(request);
      return store.setVersion(request.chunk, request.version, request.stampMin);
    },
    randomSums: async (request, call) => {
      await permit(call, 'read', request);
      await store.assertCurrent(request.chunk, request);
      const { stamp, end, digest, sums } = await store.sums(request.chunk);
      return { body: { stamp, end, digest }, attachment: encodeChecksums(sums) };
    },
    randomClone: (request) => {
      check(request);
      return clone(context, request);
    },
    randomPull: (request) => {
      check(request);
      return pull(context, request);
    },
  };
}
