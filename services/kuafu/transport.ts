import type { Attachment } from './contract.ts';
import type { Frame, FrameHeader, FrameKind, FrameLimits } from './core/frame.ts';
import type { DropCause } from './core/frame-parser.ts';
import type { PartialFrameBudget } from './core/partial-frame-budget.ts';
import type { UnsentBudget } from './core/unsent.ts';

/**
 * The interface between Kuafu and its transports. A transport creates channels; a channel carries frames in both directions, in order, until one
 * side closes it. Transports know nothing about calls, and calls know nothing about sockets.
 */
export interface Transport {
  /** Rejects with KuafuError `Unavailable` if nothing answers at the address. */
  connect(address: string, signal: AbortSignal): Promise<Channel>;
  /** `onRefused`: a peer was refused before it had a channel, with the reason. */
  listen(address: string, onChannel: (channel: Channel) => void, onRefused?: (peer: string, reason: string) => void): Promise<Listener>;
}

export interface Listener {
  /** The address on which the server listens, with the actual port. */
  readonly address: string;
  /** Accepts no more connections. Open channels stay open. */
  close(): Promise<void>;
}

export interface OutgoingFrame {
  kind: FrameKind;
  /** @default 0 */
  flags?: number;
  /** @default 0 */
  number?: number;
  id: number;
  body: Uint8Array;
  attachment?: Attachment;
}

export interface ChannelEvents {
  frame(frame: Frame): void;
  /** The peer sent an invalid frame. No more frames will arrive; the channel's owner reports the problem and closes the channel. */
  onProtocolViolation(problem: string): void;
  /** Called with the header of a frame that was received but discarded because of a memory budget or a size limit. */
  onFrameDropped?(header: FrameHeader, cause: DropCause): void;
  /** The peer has read all or much of the queued data: `unsentBytes` has decreased. */
  onDrain?(): void;
  /** Called once, after the last frame. `reason`: why, if the other side closed the channel. */
  onClose(reason: string): void;
}

/** Memory budgets that the channels of one server or client share. */
export interface ChannelAccounts {
  readonly partialFrames?: PartialFrameBudget;
  readonly unsent?: UnsentBudget;
}

/** A direct route to the peer of a proxied channel, for when the host's RPC proxy hangs. */
export interface Detour {
  /** The proxy is known to hang, so new connections should bypass it at once. */
  readonly wanted: boolean;
  connect(signal: AbortSignal): Promise<Channel>;
}

export interface Channel {
  /** Name of the peer, for logs. */
  readonly peer: string;
  /** A value that only the two ends of this channel know, if it is encrypted (RFC 9266 tls-exporter). */
  readonly binding?: Uint8Array;
  /** Increases with every received byte. This distinguishes a slow peer from a silent one. */
  readonly receivedBytes: number;
  /** Set if the channel goes through a proxy. */
  readonly detour?: Detour | undefined;
  /** A simulated network may duplicate frames; no real one does. */
  readonly mayDuplicate?: boolean;
  /** Queued bytes that the peer, or the proxy to it, has not read yet. */
  readonly unsentBytes: number;
  /** Sequence number, from 1, of the frame that is partly received; 0 between frames, and while this side does not read. */
  readonly partialFrameNumber?: number;
  /** Starts to deliver frames; earlier ones are kept until then. Call it once. */
  start(events: ChannelEvents, accounts?: ChannelAccounts): void;
  /** Sets the limits for frames from now on. A channel starts with HELLO_LIMITS. */
  setLimits(limits: FrameLimits): void;
  /**
   * Queues a frame. Frames of one turn of the event loop share a write. While the peer reads slowly, frames with large attachments or low priority
   * wait, and frames of other calls overtake them. Waiting frames are sent in order of priority.
   */
  send(frame: OutgoingFrame): void;
  /** Removes the waiting frames of the call `id`. Returns true if its request or reply was among them, so the peer never receives that. */
  withdraw(id: number): boolean;
  /** Sends what is queued, then closes. Frames waiting for a slow peer are sent too, unless `reason` is set: the channel is then unusable. */
  close(reason?: string): void;
  /** Whether this channel keeps the process from exiting. */
  setReferenced(referenced: boolean): void;
}
