import { z } from 'zod';
import { defineService, idempotentMethod, method, streamMethod } from '../kuafu/contract.ts';
import { rootResourceOf } from '../kuafu/resource-contract.ts';
import { NuwaError } from './contract.ts';

const bytes: z.ZodType<Uint8Array> = z.instanceof(Uint8Array);

/** Sender and receiver. A server that has taken over the port of another one refuses messages for the old one. */
const endpoints = { cluster: z.string(), from: z.string(), to: z.string() };

const PEER = { operation: 'peer', on: rootResourceOf('nuwa') } as const;

/** A stream takes messages of at most 4 MiB, so a larger delivery (a batch of Raft messages) is split into pieces. */
export const PIECE_BYTES_MAX = 1024 * 1024;
/** `more`: the next piece belongs to the same delivery. `voter`: as in `deliver` below. */
const pieceSchema = z.object({ bytes, more: z.boolean(), voter: z.boolean() });
export type DeliveryPiece = z.infer<typeof pieceSchema>;

/** Calls between the servers of Nuwa's Raft group. `messages` are encoded PeerMessages (core/member/types.ts, peer/codec.ts). */
export const nuwaPeerService = defineService('nuwaPeer', {
  errors: NuwaError,
  methods: {
    /**
     * Delivers Raft messages. They may be lost, late or duplicated. The reply only confirms that they were read. `address`: where `from` can be
     * reached. `voter`: the sender's log has `to` as a voter.
     */
    deliver: method({
      request: z.object({ ...endpoints, address: z.string(), voter: z.boolean().optional(), messages: bytes }),
      access: PEER,
    }),
    /** Streaming form of `deliver`, without replies. The receiver sends one message when it begins to read. */
    pipe: streamMethod({
      request: z.object({ ...endpoints, address: z.string() }),
      up: pieceSchema,
      down: z.object({}),
      response: z.object({}),
      access: PEER,
    }),
    /** At a new group's start: asks whether `from`, with this birth (the random id of its files), may vote under its name (core/founding.ts). */
    claim: method({
      request: z.object({ ...endpoints, birth: z.string().min(1).max(64), members: z.array(z.string()).max(64) }),
      response: z.discriminatedUnion('kind', [
        z.object({ kind: z.literal('known'), birth: z.string() }),
        z.object({ kind: z.literal('taken') }),
        z.object({ kind: z.literal('otherGroup'), members: z.array(z.string()) }),
      ]),
      access: PEER,
    }),
    /** Sent by the leader to a learner before promoting it. The learner records on disk that it may vote, so that this survives a restart. */
    consent: idempotentMethod({ request: z.object(endpoints), access: PEER }),
    /** A long poll that returns only when this server stops, so the caller notices a shutdown or a crash at once. */
    attend: method({ request: z.object(endpoints), access: PEER }),
  },
});
