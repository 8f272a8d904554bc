import { z } from 'zod';
import { type ErrorClass, FeitianError } from '../base/errors.ts';
import type { Caller, Identity } from './guard-contract.ts';

/**
 * Public types of Kuafu, the RPC layer. A service is declared once, in its module's `contract.ts`, with `defineService`; the types of its client and
 * handlers follow from that declaration. A call is one request and one reply. Each may carry an *attachment*: raw bytes outside the MessagePack body
 * that are never copied or decoded. Between request and reply, a *stream method* carries any number of messages in both directions, each with its own
 * attachment, under credit-based flow control.
 */
export const KUAFU_CODES = [
  'Cancelled', // the caller cancelled the call
  'DeadlineExceeded', // the caller's deadline has passed, at the client or the server
  'Unavailable', // no connection, or it broke before the reply: the call may or may not have run
  'InvalidRequest', // the request does not match its schema
  'Unimplemented', // no such service or method at this address
  'Overloaded', // refused before it ran; details.retryAfterMs
  'Unauthenticated', // the call has no identity, or it was refused; details.cause (Zhongkui's code)
  'PermissionDenied', // the identity may not do this; details.operation, details.resource
  'Internal', // the handler failed with something that is not a typed error
] as const;
export type KuafuCode = (typeof KUAFU_CODES)[number];

export class KuafuError extends FeitianError<KuafuCode> {
  static readonly codes = KUAFU_CODES;
}

/**
 * Who may call a method. This is checked before the handler runs. If it is not set, every server with a guard refuses the method.
 *
 *   open               everybody, even without an identity: for methods that are needed to get one
 *   identified         everybody with a valid identity
 *   { operation, on }  callers that may do `operation` on all resources that `on` returns for the request, such as `read` on
 *   `pangu://local/books`
 *
 * `on` must be a pure function; it gets the parsed request. If it returns no resources, this is a bug in the contract, and the call is refused.
 */
export type Access<Request = never> =
  | 'open'
  | 'identified'
  | { readonly operation: string; on(request: Request, cluster: string): string | readonly string[] };

export interface Method<Request extends z.ZodType = z.ZodType, Response extends z.ZodType = z.ZodType, Attached extends boolean = boolean> {
  readonly kind: 'unary';
  readonly request: Request;
  readonly response: Response;
  /** The reply has an attachment: handlers return `{ body, attachment }`, callers receive it. @default false */
  readonly replyAttachment: Attached;
  /** The call may be repeated after `Unavailable`. @default false */
  readonly idempotent: boolean;
  readonly access?: Access;
}

/** A call with messages between its request and its reply. Kuafu never repeats it, because messages may already have been processed. */
export interface StreamMethod<
  Request extends z.ZodType = z.ZodType,
  Response extends z.ZodType = z.ZodType,
  Up extends z.ZodType = z.ZodType,
  Down extends z.ZodType = z.ZodType,
> {
  readonly kind: 'stream';
  readonly request: Request;
  readonly response: Response;
  /** A message from the caller; `z.never()`: none. */
  readonly up: Up;
  /** A message to the caller; `z.never()`: none. */
  readonly down: Down;
  readonly access?: Access;
}

export type AnyMethod = Method | StreamMethod;

export interface ServiceContract<Methods extends Record<string, AnyMethod> = Record<string, AnyMethod>> {
  readonly name: string;
  readonly methods: Methods;
  /** The service's own error class. The client recreates it, so that errors can be caught as for a local call. */
  readonly errors: ErrorClass;
}

/** Default schema of requests and responses: an empty object. */
const NOTHING = z.object({});

interface MethodSpec<Request extends z.ZodType, Response extends z.ZodType> {
  /** @default an empty object */
  request?: Request;
  /** @default an empty object */
  response?: Response;
  idempotent?: boolean;
  access?: Access<z.output<NoInfer<Request>>>;
}

export function method<Request extends z.ZodType = typeof NOTHING, Response extends z.ZodType = typeof NOTHING>(
  spec: MethodSpec<Request, Response> & { replyAttachment?: false },
): Method<NoInfer<Request>, NoInfer<Response>, false>;
export function method<Request extends z.ZodType = typeof NOTHING, Response extends z.ZodType = typeof NOTHING>(
  spec: MethodSpec<Request, Response> & { replyAttachment: true },
): Method<NoInfer<Request>, NoInfer<Response>, true>;
export function method(spec: MethodSpec<z.ZodType, z.ZodType> & { replyAttachment?: boolean }): Method {
  return { kind: 'unary', request: NOTHING, response: NOTHING, idempotent: false, replyAttachment: false, ...spec } as Method;
}

/** A method that can run twice without harm, so that callers may repeat it after `Unavailable`. */
export const idempotentMethod: typeof method = (spec: object) => method({ ...spec, idempotent: true }) as never;

export function streamMethod<
  Request extends z.ZodType,
  Response extends z.ZodType,
  Up extends z.ZodType = z.ZodNever,
  Down extends z.ZodType = z.ZodNever,
>(spec: {
  request: Request;
  response: Response;
  up?: Up;
  down?: Down;
  access?: Access<z.output<NoInfer<Request>>>;
}): StreamMethod<Request, Response, Up, Down> {
  return { kind: 'stream', ...spec, up: spec.up ?? z.never(), down: spec.down ?? z.never() } as unknown as StreamMethod<
    Request,
    Response,
    Up,
    Down
  >;
}

export function defineService<Methods extends Record<string, AnyMethod>>(
  name: string,
  options: { errors: ErrorClass; methods: Methods },
): ServiceContract<Methods> {
  return { name, methods: options.methods, errors: options.errors };
}

/**
 * The bytes of an attachment, in one or several pieces. They are sent without being joined or copied. So a caller must not change them before the
 * call has ended, and a handler must never change those that it has sent.
 */
export type Attachment = Uint8Array | readonly Uint8Array[];

export interface CallOptions {
  /**
   * How long the caller waits, including retries; the handler gets the remaining time. A stream has 10 s to be opened, and then no limit unless
   * this is set. @default 10_000
   */
  timeoutMs?: number;
  /**
   * How long one attempt of an idempotent method may take before another instance is called. @default the service's setting, or all of
   * `timeoutMs`
   */
  tryTimeoutMs?: number;
  /** For long polls, whose caller can detect a hung server in another way. Their first attempt causes a ping only every 5 s, ignoring `silenceMs`. */
  patient?: boolean;
  signal?: AbortSignal;
  attachment?: Attachment;
  /** W3C traceparent of the call. @default the current trace (services/base/trace.ts) */
  trace?: string;
  /** Determines the order of calls when a connection or server is saturated. @default normal */
  priority?: Priority;
}

/** `low`: bulk transfers that can wait, and are shed first under load. `high`: small calls on which other work depends, such as heartbeats. */
export const PRIORITIES = ['low', 'normal', 'high'] as const;
export type Priority = (typeof PRIORITIES)[number];

/**
 * Load-balancing rule. It chooses among the healthy instances that this call has not tried.
 *
 * - `roundRobin`: the next instance in turn.
 * - `one`: the same instance until it fails, so the client reads its own writes and needs fewer connections.
 */
export type PickRule = 'roundRobin' | 'one';

export interface ServiceOptions {
  /** @default roundRobin */
  pick?: PickRule;
  /** Default for all calls of this client. */
  tryTimeoutMs?: number;
  /** Error codes that concern only the answering instance. On these, idempotent methods try the other instances before they fail. */
  elsewhere?: readonly string[];
}

export interface CallContext {
  /** Aborts when the caller cancels, its connection breaks or its deadline passes. */
  readonly signal: AbortSignal;
  /** How many milliseconds the caller will still wait. */
  remainingMs(): number;
  /** The request's attachment, or empty. Valid while it is referenced, or until it is returned with `recycleAttachment` (client.ts). */
  readonly attachment: Buffer;
  readonly priority: Priority;
  /** W3C traceparent of the caller. Pass it on to calls made on its behalf. */
  readonly trace?: string;
  /** The caller. `NOBODY` (guard-contract.ts) if the server has no guard, or if the method is open and the call has no identity. */
  readonly caller: Caller;
  /** The caller's address, for the audit log. */
  readonly peer?: string;
}

/** A message of a stream with its attachment, which is empty if there is none. */
export interface StreamMessage<T> {
  body: T;
  attachment: Buffer;
}

/**
 * The caller's side of a stream. The reader's credit limits how much is in transit: `send` resolves when there is credit for the next message, so
 * a caller that awaits each `send` has at most one message in memory. Leaving the iteration early cancels the call.
 */
export interface StreamCall<Up, Down, Response> extends AsyncIterable<StreamMessage<Down>> {
  /** Rejects if the call has ended, with the reason. */
  send(body: Up, attachment?: Attachment): Promise<void>;
  /** Half-closes the stream: the caller sends no more messages. */
  end(): void;
  /** The handler's reply, after its last message. Rejects if the call fails. It may be ignored: it never causes an unhandled rejection. */
  readonly reply: Promise<Response>;
  cancel(reason?: unknown): void;
}

/** The handler's side of a stream: iterate over the caller's messages, `send` messages to it, return the reply. */
export interface StreamContext<Up, Down> extends CallContext {
  readonly incoming: AsyncIterable<StreamMessage<Up>>;
  send(body: Down, attachment?: Attachment): Promise<void>;
}

type Replied<M> =
  M extends Method<z.ZodType, infer Response, infer Attached>
    ? Attached extends true
      ? { body: z.output<Response>; attachment: Buffer }
      : z.output<Response>
    : never;

type Returned<M> =
  M extends Method<z.ZodType, infer Response, infer Attached>
    ? Attached extends true
      ? { body: z.input<Response>; attachment: Attachment }
      : z.input<Response>
    : never;

/** A client for a service: one function per method. */
export type ServiceClient<S extends ServiceContract> = {
  readonly [Name in keyof S['methods']]: S['methods'][Name] extends StreamMethod<infer Request, infer Response, infer Up, infer Down>
    ? (request: z.input<Request>, options?: CallOptions) => StreamCall<z.input<Up>, z.output<Down>, z.output<Response>>
    : (request: z.input<S['methods'][Name]['request']>, options?: CallOptions) => Promise<Replied<S['methods'][Name]>>;
};

/** The implementation of a service: one function per method. */
export type ServiceHandlers<S extends ServiceContract> = {
  readonly [Name in keyof S['methods']]: S['methods'][Name] extends StreamMethod<infer Request, infer Response, infer Up, infer Down>
    ? (request: z.output<Request>, context: StreamContext<z.output<Up>, z.input<Down>>) => Promise<z.input<Response>>
    : (request: z.output<S['methods'][Name]['request']>, context: CallContext) => Promise<Returned<S['methods'][Name]>>;
};

/** A contract with its handlers; created with `implement` in server.ts. */
export interface Implementation {
  readonly contract: ServiceContract;
  // biome-ignore lint/suspicious/noExplicitAny: handlers of many services stand in one list; `implement` checked each.
  readonly handlers: Readonly<Record<string, (request: any, context: any) => Promise<any>>>;
}

/**
 * Resolves `nuwa://` addresses to `tcp://` ones. Implemented by Nuwa's client, so that Kuafu does not depend on Nuwa.
 * An address that ends with `/` names a service, and any instance can answer. Otherwise it names one instance.
 */
export interface Resolver {
  resolve(address: string, signal?: AbortSignal): Promise<string[]>;
  /** Reports that a call to `tcpAddress` failed or was not answered, so that cached addresses may be outdated. */
  suspect(address: string, tcpAddress: string): void;
}

export interface KuafuClient {
  /**
   * `address`: `tcp://host:port`, `tls://host:port`, `unix:///path`, `mem://name`, `nuwa://cluster/service/` or
   * `nuwa://cluster/service/instance`.
   */
  service<S extends ServiceContract>(contract: S, address: string, options?: ServiceOptions): ServiceClient<S>;
  /** Returns a client with another identity on the same connections, for a process that acts for several users. Closing it does nothing. */
  as(identity: Identity): KuafuClient;
  close(): Promise<void>;
}

export interface KuafuServer {
  /** The address for callers, with the actual port. */
  readonly address: string;
  /** Stops accepting calls, waits for running ones (up to `graceMs`, @default 5_000), and closes. */
  close(options?: { graceMs?: number }): Promise<void>;
}
