import { type Clock, systemClock } from '../../base/clock.ts';
import { KuafuError } from '../contract.ts';
import { parseAddress } from '../core/address.ts';
import { FRAME_KINDS, type Frame, type FrameLimits, HELLO_LIMITS } from '../core/frame.ts';
import { FrameParser } from '../core/frame-parser.ts';
import type { Channel, ChannelEvents, Listener, OutgoingFrame, Transport } from '../transport.ts';
import { Outbox } from './outbox.ts';

/** What happens to one frame: a delay in milliseconds for each copy that arrives. Empty if the frame is lost. */
export type DeliveryDelays = number[];

/** The faults of a simulated network, as a parameter of the in-memory transport. `from` and `to` are the names of the two ends. */
export interface Faults {
  fate(from: string, to: string): DeliveryDelays;
  /** Whether a connection attempt succeeds. */
  reachable(from: string, to: string): boolean;
}

const noFaults: Faults = { fate: () => [0], reachable: () => true };

/**
 * Channels within one process, for tests. Frames are encoded as for a socket, and arrive in a later turn of the event loop. They arrive in order,
 * unless `faults` delays, drops or duplicates them.
 */
export class MemoryNetwork {
  readonly #listeners = new Map<string, (channel: Channel) => void>();
  readonly #channels = new Set<MemoryChannel>();
  readonly #faults: Faults;
  readonly #clock: Clock;

  constructor(options: { faults?: Faults; clock?: Clock } = {}) {
    this.#faults = options.faults ?? noFaults;
    this.#clock = options.clock ?? systemClock;
  }

  /** The transport of one end, which `faults` knows as `name`. */
  transport(name = 'somebody'): Transport {
    return {
      connect: async (address) => {
        const to = memoryName(address);
        await nextTurn();
        const accept = this.#listeners.get(to);
        if (!accept || !this.#faults.reachable(name, to))
          throw new KuafuError('Unavailable', `no connection to ${address}: nobody listens there`);
        const clientEnd = new MemoryChannel(this.#faults, this.#clock, name, to, this.#channels);
        const peerEnd = new MemoryChannel(this.#faults, this.#clock, to, name, this.#channels);
        clientEnd.join(peerEnd);
        accept(peerEnd);
        return clientEnd;
      },
      listen: async (address, onChannel): Promise<Listener> => {
        const at = memoryName(address);
        if (this.#listeners.has(at)) throw new KuafuError('Unavailable', `cannot listen at ${address}: it is already in use`);
        this.#listeners.set(at, onChannel);
        return {
          address: `mem://${at}`,
          close: async () => {
            this.#listeners.delete(at);
          },
        };
      },
    };
  }

  /** Breaks every open connection between `a` and `b`. Both ends notice at once. */
  cut(a: string, b: string): void {
    for (const channel of [...this.#channels]) if (channel.joins(a, b)) channel.break('the connection was cut');
  }
}

class MemoryChannel implements Channel {
  readonly peer: string;
  receivedBytes = 0;
  readonly mayDuplicate = true;
  /** Always 0, because nothing is buffered before sending. */
  readonly unsentBytes = 0;
  readonly #faults: Faults;
  readonly #clock: Clock;
  readonly #from: string;
  readonly #all: Set<MemoryChannel>;
  #far: MemoryChannel | undefined;
  #limits: FrameLimits = HELLO_LIMITS;
  #events: ChannelEvents | undefined;
  #earlyFrames: Buffer[] = [];
  #closedReason: string | undefined;

  constructor(faults: Faults, clock: Clock, from: string, to: string, all: Set<MemoryChannel>) {
    this.#faults = faults;
    this.#clock = clock;
    this.#from = from;
    this.peer = to;
    this.#all = all.add(this);
  }

  join(peerEnd: MemoryChannel): void {
    this.#far = peerEnd;
    peerEnd.#far = this;
  }

  joins(a: string, b: string): boolean {
    return (this.#from === a && this.peer === b) || (this.#from === b && this.peer === a);
  }

  start(events: ChannelEvents): void {
    this.#events = events;
    const early = this.#earlyFrames;
    this.#earlyFrames = [];
    for (const bytes of early) this.#receive(bytes);
    if (this.#closedReason !== undefined) events.onClose(this.#closedReason);
  }

  setLimits(limits: FrameLimits): void {
    this.#limits = limits;
  }

  send(frame: OutgoingFrame): void {
    if (this.#closedReason !== undefined) return;
    const outbox = new Outbox();
    outbox.push(frame);
    // Copied into one buffer, so that the two ends never share memory, as over a socket.
    this.#deliver(Buffer.concat(outbox.take()), frame.kind === FRAME_KINDS.hello ? [0] : this.#faults.fate(this.#from, this.peer));
  }

  withdraw(): boolean {
    return false;
  }

  close(reason = 'closed here'): void {
    if (this.#closedReason !== undefined) return;
    const peerEnd = this.#far!;
    setImmediate(() => peerEnd.break('the peer closed the connection'));
    this.break(reason);
  }

  setReferenced(): void {}

  break(reason: string): void {
    if (this.#closedReason !== undefined) return;
    this.#closedReason = reason;
    this.#all.delete(this);
    this.#events?.onClose(reason);
  }

  #deliver(bytes: Buffer, delays: number[]): void {
    for (const delayMs of delays) {
      const arrive = (): void => this.#far!.#receive(bytes);
      if (delayMs <= 0) setImmediate(arrive);
      else void this.#clock.sleep(delayMs).then(arrive);
    }
  }

  #receive(bytes: Buffer): void {
    if (this.#closedReason !== undefined) return;
    if (!this.#events) {
      this.#earlyFrames.push(bytes);
      return;
    }
    this.receivedBytes += bytes.length;
    // A new parser for each frame: if frames can be lost or reordered, there is no continuous stream.
    const problem = new FrameParser((frame: Frame) => this.#events!.frame(frame), { limits: this.#limits }).push(bytes);
    if (problem !== undefined) this.#events.onProtocolViolation(problem);
  }
}

/** The default network for `mem://` addresses. */
export const processNetwork = new MemoryNetwork();

function memoryName(address: string): string {
  const parsed = parseAddress(address);
  if (parsed.scheme !== 'mem') throw new KuafuError('InvalidRequest', `not a mem:// address: ${address}`);
  return parsed.name;
}

function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
