import { randomBytes, randomInt } from 'node:crypto';
import type { Socket } from 'node:net';
import type { Change, Check, Command, Reply } from '../core/tree/command.ts';
import { zookeeperDigestId } from '../digest.ts';
import type { SlicedWorker } from '../time-slicer.ts';
import { type ChangeRequest, readChange, readMulti, writeMultiDone, writeMultiRefused } from './changes.ts';
import { type ConnectRequest, isUserAndPassword, newSessionHex, type OpenedSession, readConnect, writeConnected } from './connecting.ts';
import { REQUEST_OVERHEAD_BYTES } from './flow.ts';
import { answerFourLetterWord } from './four-letters.ts';
import { Intake } from './intake.ts';
import type { ListenerShared } from './listener.ts';
import { Outbox } from './outbox.ts';
import { ERRORS, OPS, sessionNameOf, XIDS, zookeeperErrorOf } from './protocol.ts';
import { decodeRead, type ReadOperation } from './reads.ts';
import { type QueuedRequest, RequestQueue } from './request-queue.ts';
import { readWatchRequest } from './watch-requests.ts';
import { ConnectionWatches, WatchesFull, type WatchingConnection } from './watches.ts';
import { MalformedPacket, type Reader, type Writer } from './wire.ts';

/** Maximum packet size: a value of 1 MiB, or a transaction of 2 MiB, with the fields around them. */
const PACKET_BYTES_MAX = 4 * 1024 * 1024;
/** Maximum size of the first packet, before the client is known. */
const CONNECT_BYTES_MAX = 1024;
/** Maximum number of identities per connection. Each change includes all of them. */
const IDENTITIES_MAX = 16;

/**
 * The connection of a ZooKeeper client to a Nuwa server. In the protocol, `xid` identifies a request and `zxid` a change (Nuwa's revision).
 *
 *   greeting --connect request--> joining --session opened or found--> open --closeSession, violation, loss of the group--> closed
 *
 * Requests are processed and answered in order. Consecutive changes are passed to the Raft group at once. A read is done when all earlier requests
 * are answered and the group has confirmed, after the read arrived, that the local state is current. A change waits for earlier reads. So a client
 * sees all its earlier changes, and never outdated data.
 *
 * Incoming packets renew the session (`group.touch`) and are buffered in `Intake`. All connections share one thread, so each gets a time slice, in
 * which `work` processes its packets.
 */
export class Connection implements WatchingConnection, SlicedWorker {
  readonly #socket: Socket;
  readonly #shared: ListenerShared;
  readonly #outbox: Outbox;
  readonly watches: ConnectionWatches;
  #state: 'greeting' | 'joining' | 'open' | 'closed' = 'greeting';
  #sessionHex = '';
  #session = '';
  identities: string[] = ['world:anyone'];
  /** Distinguishes changes of this connection from those of earlier connections of the same session. */
  readonly #connectionId = 1 + randomInt(2 ** 31);
  readonly #intake: Intake;
  readonly #requests: RequestQueue;
  /** Reads that arrived in this turn of the event loop. They share one request to the group, which confirms that the local state is current. */
  #reads: QueuedRequest[] = [];
  /** Reads that are answered from the local state. */
  #localReads: QueuedRequest[] = [];
  /** Size and arrival time of the current packet. */
  #packetBytes = 0;
  #receivedAtMs = 0;
  received = 0;
  sent = 0;
  readonly peer: string;

  constructor(socket: Socket, shared: ListenerShared) {
    this.#socket = socket;
    this.#shared = shared;
    this.peer = `${socket.remoteAddress}:${socket.remotePort}`;
    this.watches = new ConnectionWatches(shared.watches, this);
    this.#requests = new RequestQueue(({ atMs }) => {
      shared.latency.note(performance.now() - atMs);
      // Mark the queue as stalled as soon as the client stops reading, so that no further answers are written.
      this.#requests.stalled = this.#outbox.stalledAtMs !== undefined;
    });
    this.#outbox = new Outbox(socket, shared.flow, () => {
      this.#requests.stalled = false;
      this.#shared.timeSlicer.schedule(this);
    });
    this.#intake = new Intake(socket, shared.flow, this.#requests);
    socket.on('data', (chunk) => this.#receive(chunk));
    socket.on('error', () => this.close('the connection was lost'));
    socket.on('close', () => this.close('the client disconnected'));
  }

  get outstanding(): number {
    return this.#requests.outstanding;
  }

  get session(): string {
    return this.#session;
  }

  get sessionHex(): string {
    return this.#sessionHex;
  }

  get awaitsHandshake(): boolean {
    return this.#state === 'greeting';
  }

  notify(packet: Buffer): void {
    if (this.#state === 'open' && !this.#outbox.event(packet)) this.close('the client does not read its replies');
  }

  /** Called periodically. Closes the connection if a time limit has passed, or its session has expired or moved. */
  check(nowMs: number): void {
    const { unreadMsMax } = this.#shared.flow.bounds;
    const { stalledAtMs } = this.#outbox;
    if (stalledAtMs !== undefined && nowMs - stalledAtMs > unreadMsMax) return this.close('the client does not read its replies');
    if (this.#intake.overdue(nowMs)) return this.close('a request was not completed in time');
    const session = this.#shared.group.state.sessions.get(this.#session);
    if (this.#session !== '' && !session) return this.close('its session expired');
    if (session && session.connection !== this.#connectionId) return this.close('its session moved to another connection');
    // The socket is paused, so the client's pings do not arrive. Renew its session for it.
    if (this.#intake.paused && stalledAtMs === undefined && session) this.#shared.group.touch(this.#session);
  }

  /** Closes the connection after sending pending answers. The session continues until it expires. */
  close(why: string): void {
    if (this.#state === 'closed') return;
    this.#outbox.end();
    this.#state = 'closed';
    this.watches.clear();
    this.#requests.end();
    this.#reads = [];
    this.#localReads = [];
    this.#intake.end();
    this.#shared.timeSlicer.forget(this);
    this.#shared.closed(this, why);
    this.#socket.end();
    const linger = setTimeout(() => this.#socket.destroy(), 1_000).unref();
    this.#socket.once('close', () => clearTimeout(linger));
  }

  #receive(chunk: Buffer): void {
    if (this.#state === 'closed') return;
    this.#receivedAtMs = performance.now();
    this.#intake.push(chunk, this.#receivedAtMs);
    if (this.#session !== '') this.#shared.group.touch(this.#session);
    const { timeSlicer: shares } = this.#shared;
    shares.schedule(this);
    // The connection is queued for a time slice, so apply backpressure to the client.
    if (shares.has(this)) this.#intake.maybePause();
  }

  /** Writes the answers that are ready, which frees capacity, and then processes new requests. Repeats this while requests are answered at once. */
  work(untilMs: number): boolean {
    let steps = 0;
    const hasTime = (): boolean => steps++ === 0 || performance.now() < untilMs;
    try {
      do {
        this.#requests.answerReady(hasTime);
        this.#takeRequests(hasTime);
        this.#confirmReads();
      } while (this.#requests.anyReady && hasTime());
    } catch (error) {
      this.#handleFailure(error);
    }
    if (!this.#isOpen) return false;
    this.#intake.resumeOrPause();
    return this.#requests.anyReady || this.#mayTake;
  }

  /** Clients may send requests together with the first packet. They wait until the session is open. */
  get #mayTake(): boolean {
    return this.#isOpen && this.#state !== 'joining' && this.#intake.hasBacklog && this.#intake.withinLimits;
  }

  #takeRequests(hasTime: () => boolean): void {
    while (this.#mayTake && hasTime()) {
      if (this.awaitsHandshake && this.#answerCommandWord()) return;
      const packet = this.#intake.next(this.awaitsHandshake ? CONNECT_BYTES_MAX : PACKET_BYTES_MAX, this.#receivedAtMs);
      if (!packet) return;
      this.#packetBytes = packet.left + REQUEST_OVERHEAD_BYTES;
      this.received++;
      this.#shared.received++;
      this.#handle(packet);
    }
  }

  /** Errors only close this connection. They must not propagate, because the caller may be the Raft group's own processing loop. */
  #handleFailure(error: unknown): void {
    if (error instanceof MalformedPacket || error instanceof WatchesFull) return this.close(error.message);
    this.#shared.log.error({ err: error, peer: this.peer }, 'nuwa.zookeeper.request-failed');
    this.close('a request could not be answered');
  }

  get #isOpen(): boolean {
    return this.#state !== 'closed';
  }

  #answerCommandWord(): boolean {
    const { word } = this.#intake;
    const text = word === undefined ? undefined : answerFourLetterWord(word, this.#shared);
    if (text === undefined) return false;
    this.#socket.end(text);
    this.close('four letters');
    return true;
  }

  #handle(reader: Reader): void {
    if (this.#state === 'greeting') return this.#handleConnect(reader);
    const xid = reader.int();
    const op = reader.int();
    this.#handleRequest(xid, op, reader);
  }

  #handleConnect(reader: Reader): void {
    const request = readConnect(reader);
    this.#state = 'joining';
    const { group } = this.#shared;
    if (request.seenZxid <= group.state.revision) return this.#join(request);
    // The client has seen a later change than this server has applied. Either this server lags behind, or the client was connected to another group,
    // or to this one before it was restored.
    group.read((ok) => {
      if (!this.#isOpen) return;
      if (ok && request.seenZxid <= group.state.revision) this.#join(request);
      else this.close('the client has seen changes that do not exist here');
    });
  }

  #join(request: ConnectRequest): void {
    const { group, ttlMs: bounds } = this.#shared;
    const { sessionHex, password, isNew } = request;
    const ttlMs = Math.min(Math.max(request.timeoutMs, bounds.min), bounds.max);
    const open = { kind: 'openSession', creator: `zookeeper ${this.peer}`, connection: this.#connectionId, ttlMs } as const;
    if (isNew) {
      const hex = newSessionHex();
      const newPassword = randomBytes(16);
      group.submit({ ...open, session: sessionNameOf(hex), password: newPassword }, (reply) => {
        if (reply?.kind === 'done') this.#joined(request, { sessionHex: hex, timeoutMs: ttlMs, password: newPassword });
        else this.close('the session could not be opened');
      });
      return;
    }
    // The client reconnects. This goes through the log, so that pending requests of its old connection are either applied before this, or never.
    const reconnect = { ...open, session: sessionNameOf(sessionHex), password: new Uint8Array(password), again: true };
    group.submit(reconnect, (reply) => {
      if (!reply) return this.close('the group cannot be reached');
      const session = group.state.sessions.get(sessionNameOf(sessionHex));
      const isAlive = reply.kind === 'done' && session !== undefined;
      this.#joined(request, isAlive ? { sessionHex, timeoutMs: session.ttlMs, password } : undefined);
    });
  }

  #joined(request: ConnectRequest, session: OpenedSession | undefined): void {
    if (!this.#isOpen) return;
    this.#outbox.packet((writer) => writeConnected(writer, request, session));
    this.#countSent();
    if (!session) return this.close('no such session');
    this.#sessionHex = session.sessionHex;
    this.#session = sessionNameOf(session.sessionHex);
    this.#state = 'open';
    this.#shared.opened(this);
    this.#shared.timeSlicer.schedule(this);
  }

  #handleRequest(xid: number, op: number, reader: Reader): void {
    if (op === OPS.ping) return this.#answerInOrder(() => this.#reply(XIDS.ping, ERRORS.ok));
    if (op === OPS.auth) return this.#handleAuth(reader);
    if (op === OPS.closeSession) return this.#handleClose(xid);
    if (op === OPS.multi) return this.#handleMulti(xid, reader);
    if (op === OPS.check) return this.#submitCheck(xid, readChange(op, reader, this.identities)!);
    const change = readChange(op, reader, this.identities);
    if (change) return this.#submitChange(xid, change);
    const read = decodeRead(op, reader) ?? readWatchRequest(op, reader);
    if (read) return this.#queueRead(xid, read, op === OPS.sync);
    this.#answerInOrder(() => this.#reply(xid, ERRORS.unimplemented));
  }

  #handleAuth(reader: Reader): void {
    reader.int();
    const scheme = reader.string();
    const auth = reader.buffer();
    if (scheme === 'digest' && isUserAndPassword(auth) && this.identities.length <= IDENTITIES_MAX) {
      this.identities = [...this.identities, `digest:${zookeeperDigestId(auth)}`];
      return this.#answerInOrder(() => this.#reply(XIDS.auth, ERRORS.ok));
    }
    if (scheme === 'world') return this.#answerInOrder(() => this.#reply(XIDS.auth, ERRORS.ok));
    this.#answerInOrder(() => {
      this.#reply(XIDS.auth, ERRORS.authFailed);
      this.close(`authentication by ${scheme} failed`);
    });
  }

  #handleClose(xid: number): void {
    const pending = this.#enqueue(false, () => {
      this.#reply(xid, ERRORS.ok);
      this.close('its session was closed');
    });
    this.#submit({ kind: 'closeSession', session: this.#session, why: 'closed' }, pending);
  }

  #submitChange(xid: number, request: ChangeRequest): void {
    const { operation, error = ERRORS.badArguments, write } = request;
    if (!operation) return this.#answerInOrder(() => this.#reply(xid, error));
    const pending = this.#enqueue(false);
    this.#submit({ ...(operation as Change), ...this.#requestId() }, pending, (reply) => {
      if (reply.kind === 'done') this.#reply(xid, ERRORS.ok, (writer) => write(writer, reply), reply.revision);
      else this.#reply(xid, zookeeperErrorOf(reply), undefined, reply.revision);
    });
  }

  /** A single check is sent as a transaction with one operation. */
  #submitCheck(xid: number, { operation, error = ERRORS.badArguments }: ChangeRequest): void {
    if (!operation) return this.#answerInOrder(() => this.#reply(xid, error));
    const pending = this.#enqueue(false);
    this.#submit({ kind: 'transaction', operations: [operation as Check], ...this.#requestId() }, pending, (reply) => {
      this.#reply(xid, reply.kind === 'done' ? ERRORS.ok : zookeeperErrorOf(reply), undefined, reply.revision);
    });
  }

  #handleMulti(xid: number, reader: Reader): void {
    const steps = readMulti(reader, this.identities);
    const invalidIndex = steps.findIndex(({ request }) => !request.operation);
    if (invalidIndex !== -1) {
      const error = steps[invalidIndex]!.request.error!;
      return this.#answerInOrder(() =>
        this.#reply(xid, ERRORS.ok, (writer) => writeMultiRefused(writer, steps.length, { error, operation: invalidIndex })),
      );
    }
    const operations = steps.map(({ request }) => request.operation!);
    const pending = this.#enqueue(false);
    this.#submit({ kind: 'transaction', operations, ...this.#requestId() }, pending, (reply) => {
      if (reply.kind === 'done') this.#reply(xid, ERRORS.ok, (writer) => writeMultiDone(writer, steps, reply), reply.revision);
      else if (reply.operation === undefined) this.#reply(xid, zookeeperErrorOf(reply), undefined, reply.revision);
      else this.#reply(xid, ERRORS.ok, (writer) => writeMultiRefused(writer, steps.length, reply), reply.revision);
    });
  }

  #queueRead(xid: number, read: ReadOperation, isSync: boolean): void {
    const pending = this.#enqueue(true, () => {
      const { state } = this.#shared.group;
      const result = read({
        state,
        identities: this.identities,
        watches: this.watches,
        sessionHex: this.#sessionHex,
        from: this.#socket.remoteAddress ?? '',
      });
      if (typeof result === 'number') this.#reply(xid, result);
      else this.#reply(xid, ERRORS.ok, result);
    });
    // `sync` must always ask the group, because its purpose is to make later local reads current.
    if (this.#shared.localReads && !isSync) this.#localReads.push(pending);
    else this.#reads.push(pending);
  }

  /** One request to the group for all reads that arrived together. */
  #confirmReads(): void {
    const [reads, localReads] = [this.#reads, this.#localReads];
    this.#reads = [];
    this.#localReads = [];
    for (const pending of localReads) pending.ready = true;
    if (reads.length > 0)
      this.#shared.group.read((ok) => {
        if (!this.#isOpen) return;
        if (!ok) return this.close('the group cannot be reached');
        // Later reads in the queue will show a newer state, which is just as correct.
        for (const pending of reads) pending.ready = true;
        this.#shared.timeSlicer.schedule(this);
      });
  }

  #requestId(): { session: string; request: number; settled: number; identities: string[]; wantStat: boolean; connection: number } {
    const session = this.#session;
    const identities = this.identities;
    return { session, request: 0, settled: 0, identities, wantStat: true, connection: this.#connectionId };
  }

  #submit(command: Command, pending: QueuedRequest, answer?: (reply: Reply) => void): void {
    pending.submit = () => {
      this.#shared.group.submit(command, (reply) => {
        if (!this.#isOpen) return;
        if (!reply) return this.close('the result of a change is unknown');
        // As in ZooKeeper, there is no answer: the client has already moved, or must reconnect.
        if (reply.kind === 'refused' && reply.code === 'SessionMoved') return this.close('its session moved to another connection');
        if (answer) pending.answer = () => answer(reply);
        pending.ready = true;
        this.#shared.timeSlicer.schedule(this);
      });
    };
    this.#requests.submitReady();
  }

  // Queues a request, to be answered in order once it is marked `ready`.

  #enqueue(isRead: boolean, answer?: () => void): QueuedRequest {
    return this.#requests.wait({ isRead, bytes: this.#packetBytes, atMs: this.#receivedAtMs }, answer);
  }

  #answerInOrder(answer: () => void): void {
    this.#enqueue(false, answer).ready = true;
  }

  #reply(xid: number, error: number, body?: (writer: Writer) => void, zxid = this.#shared.group.state.revision): void {
    this.#outbox.reply(xid, zxid, error, body);
    this.#countSent();
  }

  #countSent(): void {
    this.sent++;
    this.#shared.sent++;
  }
}
