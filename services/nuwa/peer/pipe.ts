/** Sends Raft messages to a peer over one stream (a "pipe"). A call per batch costs about twice as much: a reply, a deadline and a caller check. */
import { KuafuError, type ServiceClient, type StreamCall, type StreamContext } from '../../kuafu/contract.ts';
import { type DeliveryPiece, type nuwaPeerService, PIECE_BYTES_MAX } from '../peer-contract.ts';

type Peer = ServiceClient<typeof nuwaPeerService>;
type Opening = Parameters<Peer['pipe']>[0];

/** Maximum pieces per delivery (one encoded batch of Raft messages): enough for the largest request of a client. */
const PIECES_MAX = 16;

export class Pipe {
  /** Whether the peer has begun to read. */
  readonly opened: Promise<boolean>;
  /** Resolves when the pipe has ended, for any reason. */
  readonly ended: Promise<unknown>;
  readonly #stream: StreamCall<DeliveryPiece, object, object>;

  constructor(peer: Peer, opening: Opening, signal: AbortSignal) {
    this.#stream = peer.pipe(opening, { signal });
    this.ended = this.#stream.reply.catch(() => {});
    this.opened = this.#stream[Symbol.asyncIterator]()
      .next()
      .then(
        ({ done }) => !done,
        () => false,
      );
  }

  /** Sends one delivery; calls must not overlap. `voter`: the peer is a voter in this server's log. Resolves when flow control allows more. */
  async send(messages: Uint8Array, voter: boolean): Promise<void> {
    for (let at = 0; at < messages.length; at += PIECE_BYTES_MAX) {
      const end = at + PIECE_BYTES_MAX;
      await this.#stream.send({ bytes: messages.subarray(at, end), more: end < messages.length, voter });
    }
  }

  close(): void {
    this.#stream.cancel();
  }
}

/** The receiving side. Calls `take` for each delivery, until the sender ends the pipe. */
export async function readPipe(
  context: StreamContext<DeliveryPiece, object>,
  take: (messages: Uint8Array, voter: boolean) => void,
): Promise<void> {
  await context.send({});
  const pieces: Uint8Array[] = [];
  for await (const { body } of context.incoming) {
    if (pieces.push(body.bytes) > PIECES_MAX) throw new KuafuError('InvalidRequest', `a delivery has more than ${PIECES_MAX} pieces`);
    if (body.more) continue;
    take(pieces.length === 1 ? body.bytes : Buffer.concat(pieces), body.voter);
    pieces.length = 0;
  }
}
