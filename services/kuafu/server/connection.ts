import type { AlarmItem } from '../alarm.ts';
import { encodeBody, goAwayReason, tryDecodeBody } from '../codec.ts';
import { type AnyMethod, type KuafuCode, KuafuError, type StreamMethod } from '../contract.ts';
import { FRAME_KINDS, FRAME_LIMITS, type Frame, type FrameHeader, UNAUTHENTICATED_LIMITS } from '../core/frame.ts';
import type { DropCause } from '../core/frame-parser.ts';
import { type Hello, helloProblem, MAGIC, VERSION, WINDOW_BYTES, windowOf } from '../core/messages.ts';
import { priorityOf, replyFlagsOf } from '../core/priority.ts';
import { type Caller, NOBODY } from '../guard-contract.ts';
import { type CallMeter, codeOf, meterOf, totals } from '../meter.ts';
import { REFLECTION_SERVICE } from '../reflection-contract.ts';
import { parseWith } from '../schema.ts';
import type { FrameSink } from '../streams/outgoing.ts';
import { SendThrottle } from '../streams/send-throttle.ts';
import type { Channel, ChannelEvents } from '../transport.ts';
import type { Admission } from './admission.ts';
import { ServerCall, type ServerCallInit } from './call.ts';
import { Callers } from './callers.ts';
import { encodeReply } from './encode-reply.ts';
import { encodeError, logHiddenError, maskDownstreamAuthError } from './error-reply.ts';
import { callOverload, frameOverload, streamOverload } from './overload.ts';
import { readRequest } from './read-request.ts';
import { ReplyLimiter } from './reply-limiter.ts';
import type { ServerShared } from './shared.ts';
import { StalledFrameDetector } from './stalled-frame.ts';
import { ServerStream } from './stream.ts';
import { decompressFrame, isCompressed } from './unpack.ts';

/** A peer must send its hello within this time. */
const HELLO_TIMEOUT_MS = 5_000;
const EMPTY_BODY = Buffer.alloc(0);
/** Counts the calls that were refused before their method was known. */
const UNROUTED = meterOf('server', '', '');

/**
 * The server side of one RPC connection: authorizes each request, runs its handler and sends the reply. A client sends its credentials once, and each
 * request then refers to them by a slot number (`frame.number`). Authorization goes through `Admission`, which asks the guard.
 *
 *   greeting --hello--> open --drain--> draining --last reply, peer closes--> closed
 *
 * A protocol violation closes the connection in any state, and affects no other connection. When a call is cancelled or fails early, the frames that
 * are still queued for it are dropped (`withdraw`).
 */
export class ServerConnection implements ChannelEvents {
  readonly #channel: Channel;
  readonly #shared: ServerShared;
  /** Running calls by id. A call keeps its id until its result has been sent to the caller. */
  readonly #calls = new Map<number, ServerCall>();
  /** Streams whose failure has been sent to the caller, but whose handlers still run. */
  readonly #failedEarly = new Set<ServerCall>();
  readonly #helloTimeout: AlarmItem;
  /** Undefined if callers are not authenticated. */
  readonly #callers: Callers | undefined;
  readonly #admission: Admission | undefined;
  readonly #wire: FrameSink;
  readonly #frameWatch: StalledFrameDetector;
  readonly #replies: ReplyLimiter;
  /** Initial flow-control window of each stream to the peer. */
  #windowBytes = 0;
  #state: 'greeting' | 'open' | 'draining' | 'closed' = 'greeting';

  constructor(channel: Channel, shared: ServerShared) {
    this.#channel = channel;
    this.#shared = shared;
    this.#frameWatch = new StalledFrameDetector(channel);
    this.#replies = new ReplyLimiter(channel, shared.unsent);
    this.#wire = { send: (frame) => channel.send(frame), throttle: new SendThrottle(channel, shared.unsent) };
    this.#helloTimeout = { atMs: shared.clock.monotonicMs() + HELLO_TIMEOUT_MS, due: () => this.onProtocolViolation('no hello in time') };
    const { clock, alarm, log } = shared;
    const admission = (this.#admission = shared.admission?.forPeer(channel.peer));
    if (!admission) return;
    const counted = (requests: number, bytes: number): void => {
      shared.calls += requests;
      shared.requestBytes += bytes;
    };
    const resume = (frame: Frame, waitedMs: number): void =>
      frame.kind === FRAME_KINDS.request ? this.#handleRequest(frame, waitedMs) : this.frame(frame);
    const overloaded = (id: number): void =>
      this.#refuse(id, 'Overloaded', 'too much came before its caller was known', { retryAfterMs: shared.retryAfterMs });
    this.#callers = new Callers({
      admission,
      binding: channel.binding,
      clock,
      alarm,
      log,
      resume,
      overloaded,
      changed: () => this.#updateFrameLimits(),
      counted,
    });
  }

  start(): void {
    this.#shared.alarm.add(this.#helloTimeout);
    const { cluster, nonce } = this.#callers?.challenge ?? {};
    const hello: Hello = { magic: MAGIC, version: VERSION, windowBytes: WINDOW_BYTES, cluster, nonce };
    this.#channel.send({ kind: FRAME_KINDS.hello, id: 0, body: encodeBody(hello) });
    this.#channel.start(this, this.#shared);
  }

  /** Accepts no more calls. The peer closes the connection once it has the replies to its running calls. */
  drain(): void {
    if (this.#state === 'closed') return;
    if (this.#state === 'greeting') return this.end();
    this.#state = 'draining';
    this.#channel.send({ kind: FRAME_KINDS.goAway, id: 0, body: encodeBody({ reason: 'the server is closing' }) });
  }

  /** Closes the connection, even with running calls. */
  end(): void {
    this.#channel.close();
  }

  frame(frame: Frame): void {
    switch (this.#state) {
      case 'closed':
        return;
      case 'greeting':
        return this.#handleHello(frame);
      default:
        if (isCompressed(frame)) {
          const unpacked = decompressFrame(frame);
          return typeof unpacked === 'string' ? this.onProtocolViolation(unpacked) : this.frame(unpacked);
        }
        switch (frame.kind) {
          case FRAME_KINDS.request:
            return this.#handleRequest(frame);
          case FRAME_KINDS.data:
          case FRAME_KINDS.end:
          case FRAME_KINDS.credit:
            return this.#handleStreamed(frame);
          case FRAME_KINDS.cancel:
            return this.#handleCancel(frame.id);
          case FRAME_KINDS.identify:
            return this.#handleIdentify(frame);
          case FRAME_KINDS.ping:
            return this.#channel.send({ kind: FRAME_KINDS.pong, id: frame.id, body: EMPTY_BODY });
          case FRAME_KINDS.goAway:
          case FRAME_KINDS.pong:
            return;
          default:
            return this.onProtocolViolation(`a frame of kind ${frame.kind} from a caller`);
        }
    }
  }

  onProtocolViolation(problem: string): void {
    if (this.#state === 'closed') return;
    this.#shared.violations.record(problem.replaceAll(/\d+/g, 'n'), 'warn', { peer: this.#channel.peer, problem });
    this.#channel.send({ kind: FRAME_KINDS.goAway, id: 0, body: encodeBody({ reason: problem }) });
    this.#channel.close(problem);
  }

  /** Sends an error for a frame that was read but discarded. The cause `unknown` means that it was too large for an unauthenticated caller. */
  onFrameDropped(header: FrameHeader, cause: DropCause): void {
    const { kind, id, number, bodyBytes, attachmentBytes } = header;
    const bytes = bodyBytes + attachmentBytes;
    if (this.#state === 'closed') return;
    if (kind === FRAME_KINDS.request) {
      if (cause === 'unknown') return this.#refuseUnauthenticated(id, number, bytes);
      return this.#refuse(id, 'Overloaded', frameOverload(this.#shared, bytes), { retryAfterMs: this.#shared.retryAfterMs });
    }
    if (kind !== FRAME_KINDS.data) return this.onProtocolViolation(`a frame of kind ${kind} and ${bytes} bytes had to be dropped`);
    const call = this.#calls.get(id);
    if (call instanceof ServerStream) this.#failEarly(call, new KuafuError('Unavailable', frameOverload(this.#shared, bytes)));
    else if (this.#callers?.withdraw(id))
      this.#refuse(id, 'Overloaded', frameOverload(this.#shared, bytes), { retryAfterMs: this.#shared.retryAfterMs });
  }

  checkFrame(): void {
    if (this.#frameWatch.check()) this.onProtocolViolation('an incomplete frame has stalled');
  }

  onDrain(): void {
    this.#wire.throttle.flush();
    this.#replies.flush();
  }

  onClose(reason: string): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    this.#shared.alarm.remove(this.#helloTimeout);
    this.#callers?.close();
    for (const call of this.#calls.values()) call.abort(new KuafuError('Cancelled', `the caller's connection broke: ${reason}`));
    this.#shared.closed(this);
  }

  /** Ends calls whose callers are no longer authenticated. */
  checkCallers(): void {
    for (const call of this.#calls.values()) call.checkCaller();
  }

  #handleIdentify(frame: Frame): void {
    if (!this.#callers) return this.onProtocolViolation('credentials for a server that asked for none');
    const body = tryDecodeBody(frame.body);
    if (body.problem !== undefined) return this.onProtocolViolation(`credentials that are no MessagePack: ${body.problem}`);
    const problem = this.#callers.identify(frame, body.value);
    if (problem !== undefined) this.onProtocolViolation(problem);
  }

  #handleHello(frame: Frame): void {
    if (frame.kind === FRAME_KINDS.goAway) return this.#handleRefusal(frame);
    if (frame.kind !== FRAME_KINDS.hello) return this.onProtocolViolation('the first frame is no hello');
    const hello = tryDecodeBody(frame.body);
    const problem = hello.problem ?? helloProblem(hello.value);
    if (problem !== undefined) return this.onProtocolViolation(problem);
    this.#windowBytes = windowOf(hello.value)!;
    this.#shared.alarm.remove(this.#helloTimeout);
    this.#updateFrameLimits();
    this.#state = 'open';
  }

  #updateFrameLimits(): void {
    this.#channel.setLimits(this.#callers && !this.#callers.known ? UNAUTHENTICATED_LIMITS : FRAME_LIMITS);
  }

  #refuseUnauthenticated(id: number, slot: number, bytes: number): void {
    const failure = this.#callers?.failureOf(slot);
    const reason = `${failure?.reason ?? 'no identity came with the call'}: an unauthenticated caller may not send ${bytes} bytes`;
    this.#admission!.refusedUnread(reason);
    this.#refuse(id, 'Unauthenticated', reason, failure?.details);
  }

  /** Handles a peer that refuses this server, for example because of its certificate. */
  #handleRefusal(frame: Frame): void {
    const reason = `refused by the peer: ${goAwayReason(frame)}`;
    this.#shared.log.warn({ peer: this.#channel.peer, reason }, 'kuafu.connection.refused');
    this.#channel.close(reason);
  }

  /** `waitedMs`: how long the request waited for its caller's authentication. */
  #handleRequest(frame: Frame, waitedMs = 0): void {
    const shared = this.#shared;
    const { id } = frame;
    if (id === 0) return this.onProtocolViolation('a request without an id');
    if (frame.number !== 0 && !this.#callers)
      return this.onProtocolViolation('a request with credentials, to a server that asked for none');
    if (this.#calls.has(id) || this.#callers?.isWaiting(id)) {
      // On a network that duplicates frames, the same call may arrive twice while it runs. It must run once.
      if (this.#channel.mayDuplicate) return;
      return this.onProtocolViolation(`a request with the id ${id} of one that is under way`);
    }
    const requestBytes = frame.body.length + frame.attachment.length;
    const inFlight = this.#calls.size + this.#failedEarly.size + (this.#callers?.waiting ?? 0);
    const overload = callOverload(shared, inFlight, requestBytes, priorityOf(frame.flags));
    if (overload) return this.#refuse(id, 'Overloaded', overload, { retryAfterMs: shared.retryAfterMs });
    const callers = this.#callers;
    if (callers?.maybeWait(frame)) return;

    const read = readRequest(frame.body);
    if ('violation' in read) return this.onProtocolViolation(read.violation);
    if ('refusal' in read) return this.#refuse(id, 'InvalidRequest', read.refusal);
    const [service, name, leftMs, rawRequest, trace] = read.request;
    const remainingMs = leftMs - waitedMs;

    // A closing server still answers the reflection service, so that its health can be queried.
    if (this.#state === 'draining' && service !== REFLECTION_SERVICE)
      return this.#refuse(id, 'Unavailable', 'the server is closing', { notRun: true });
    const methods = shared.services.get(service);
    if (!methods) return this.#refuse(id, 'Unimplemented', `no service ${service} here`);
    const served = methods.get(name);
    if (!served) return this.#refuse(id, 'Unimplemented', `service ${service} has no method ${name}`);
    const { method, handler, meter } = served;
    let caller: Caller = NOBODY;
    if (callers) {
      caller = callers.callerOf(frame.number);
      const refusal = this.#admission!.refuseCaller(served, caller, callers.failureOf(frame.number));
      if (refusal) return this.#refuseWith(id, refusal, meter);
    }
    if (!(remainingMs > 0)) return this.#refuse(id, 'DeadlineExceeded', 'the deadline passed before the call began', undefined, meter);
    const request = parseWith(method.request, rawRequest);
    if (request.problem)
      return this.#refuse(id, 'InvalidRequest', `${service}.${name}: ${request.problem.text}`, { issues: request.problem.issues }, meter);
    if (callers) {
      try {
        const refusal = this.#admission!.refuseRequest(served, caller, request.value, requestBytes);
        if (refusal) return this.#refuseWith(id, refusal, meter);
      } catch (error) {
        return this.#refuseWith(id, error, meter, 'kuafu.access.failed', { service, method: name });
      }
    }

    meter.received(requestBytes);
    const { clock, alarm } = shared;
    const { attachment, flags } = frame;
    const init: ServerCallInit = {
      id,
      requestBytes,
      attachment,
      clock,
      alarm,
      remainingMs,
      meter,
      caller,
      peer: this.#channel.peer,
      trace,
      flags,
    };
    let call: ServerCall;
    if (method.kind === 'stream') {
      const streamRefusal = streamOverload(shared);
      if (streamRefusal) return this.#refuse(id, 'Overloaded', streamRefusal, { retryAfterMs: shared.retryAfterMs }, meter);
      call = this.#openStream(init, `${service}.${name}`, method);
    } else call = new ServerCall(init);
    this.#calls.set(id, call);
    shared.calls++;
    totals.callsInFlight++;
    shared.requestBytes += requestBytes;
    let replying = this.#replies.run(method, call, () => handler(request.value, call));
    if (call instanceof ServerStream) replying = call.untilFlushed(replying);
    replying.then(
      (value) => this.#reply(call, service, name, method, value),
      (error) => this.#fail(call, service, name, error),
    );
  }

  #openStream(init: ServerCallInit, what: string, method: StreamMethod): ServerStream {
    const call: ServerStream = new ServerStream(init, {
      what,
      method,
      unread: this.#shared.unread,
      wire: this.#wire,
      windowBytes: this.#windowBytes,
      failed: (error) => this.#failEarly(call, error),
    });
    return call;
  }

  /** Handles data, end or credit of a stream. Such frames can still arrive after the stream has ended. */
  #handleStreamed(frame: Frame): void {
    // If the request is still waiting for its caller's authentication, these frames wait too.
    if (this.#callers?.maybeFollow(frame)) return;
    const call = this.#calls.get(frame.id);
    if (!call) return;
    if (!(call instanceof ServerStream)) return this.onProtocolViolation(`a frame of kind ${frame.kind} for a call that is no stream`);
    const fault = call.streamed(frame);
    if (typeof fault === 'string') this.onProtocolViolation(fault);
    else if (fault) this.#failEarly(call, fault);
  }

  /** Fails a stream that cannot continue. The caller gets the error at once, even if the handler keeps running. */
  #failEarly(call: ServerStream, error: KuafuError): void {
    if (call.errorSent || call.abortedWith) return;
    call.errorSent = true;
    // The id is free from now on, although the handler may still run.
    this.#calls.delete(call.id);
    this.#failedEarly.add(call);
    call.abort(error);
    this.#channel.withdraw(call.id);
    if (this.#state !== 'closed') this.#sendError(call.id, error);
  }

  #handleCancel(id: number): void {
    const call = this.#calls.get(id);
    if (call instanceof ServerStream) this.#channel.withdraw(id); // drop the queued messages, which nobody will read
    if (call) call.abort(new KuafuError('Cancelled', 'the caller gave up'));
    // The call has not started, or nobody waits for its reply any more. Still tell the caller that its id is free.
    else if (this.#callers?.withdraw(id) || this.#channel.withdraw(id)) this.#refuse(id, 'Cancelled', 'the caller gave up');
  }

  #reply(call: ServerCall, service: string, name: string, method: AnyMethod, value: unknown): void {
    const stream = call instanceof ServerStream ? call : undefined;
    if (stream?.abortedWith) return this.#fail(call, service, name, stream.abortedWith);
    if (this.#state === 'closed') {
      call.meter.failed('Cancelled', call.tookMs());
      return this.#finish(call);
    }
    let reply: ReturnType<typeof encodeReply>;
    try {
      reply = encodeReply(method, value);
    } catch (error) {
      return this.#fail(call, service, name, error);
    }
    call.meter.succeeded(call.tookMs());
    call.meter.sent(reply.bytes);
    this.#finish(call);
    const flags = replyFlagsOf(call.flags);
    this.#channel.send({
      kind: FRAME_KINDS.reply,
      flags,
      number: stream?.messagesSent ?? 0,
      id: call.id,
      body: reply.body,
      attachment: reply.attachment,
    });
  }

  #fail(call: ServerCall, service: string, name: string, error: unknown): void {
    this.#finish(call);
    // A handler that stops because its caller gave up throws the abort reason, possibly wrapped. Report the reason itself.
    const reported = call.abortedWith ?? maskDownstreamAuthError(error);
    call.meter.failed(codeOf(reported), call.tookMs());
    if (reported instanceof KuafuError && reported.code === 'PermissionDenied')
      this.#admission?.refusedByHandler(`${service}.${name}`, call.caller, reported);
    const logged = logHiddenError(this.#shared.log, reported, error, 'kuafu.handler.failed', { service, method: name, trace: call.trace });
    const alreadyReported = call instanceof ServerStream && call.errorSent;
    if (this.#state !== 'closed' && !alreadyReported) this.#sendError(call.id, reported, logged);
  }

  #finish(call: ServerCall): void {
    call.finish();
    if (!this.#failedEarly.delete(call)) this.#calls.delete(call.id);
    this.#shared.calls--;
    totals.callsInFlight--;
    this.#shared.requestBytes -= call.requestBytes;
  }

  #refuse(id: number, code: KuafuCode, reason: string, details?: Record<string, unknown>, meter: CallMeter = UNROUTED): void {
    this.#refuseWith(id, new KuafuError(code, reason, { details }), meter);
  }

  #refuseWith(id: number, error: unknown, meter: CallMeter, event = 'kuafu.refusal.failed', fields: object = {}): void {
    meter.refused(codeOf(error));
    this.#sendError(id, error, logHiddenError(this.#shared.log, error, error, event, fields));
  }

  #sendError(id: number, error: unknown, logged = ''): void {
    this.#channel.send({ kind: FRAME_KINDS.error, id, body: encodeError(error, logged) });
  }
}
