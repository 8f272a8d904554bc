import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Http2ServerResponse } from 'node:http2';
import type { Dispatcher, Pool } from 'undici';
import { responseHeaders, withoutRepeats } from './core/headers.ts';
import type { WaitingRequest } from './frozen.ts';
import type { ReplayableBody } from './replayable-body.ts';

/** Why the router's attempt to proxy a request to an instance got no usable response. */
export type AttemptFailure =
  /** The request cannot be sent to any instance. */
  | { kind: 'invalid' }
  /** The response is not valid HTTP. Another instance would do the same. */
  | { kind: 'badAnswer'; error: Error }
  /**
   * The connection failed before the response began. `sent`: the instance may have got the request. `frozen`: the router aborted the attempt, because
   * the instance has left the service registry and does not answer a liveness probe.
   */
  | { kind: 'cut'; sent: boolean; frozen?: boolean; error: Error };

/** Request methods that can be repeated (RFC 9110, section 9.2.2). */
const IDEMPOTENT: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS', 'TRACE', 'PUT', 'DELETE']);

export function mayRepeat(request: IncomingMessage, { sent }: { sent: boolean }, body?: ReplayableBody): boolean {
  return (!sent || IDEMPOTENT.has(request.method!)) && (body?.isReplayable ?? true);
}

export interface AttemptOptions {
  readonly method: string;
  readonly path: string;
  readonly headers: string[];
  readonly body: ReplayableBody | undefined;
  readonly response: ServerResponse;
  /** The requests that await this instance's response, to abort if it hangs. Absent if the request must not move to another instance. */
  readonly waiting?: Set<WaitingRequest> | undefined;
}

/** Proxies a request to one instance. Resolves when the response is complete or cut off, or with the failure if there was no response. */
export function proxyRequest(
  pool: Pool,
  { method, path, headers, body, response, waiting }: AttemptOptions,
): Promise<AttemptFailure | undefined> {
  return new Promise((resolve) => {
    // undici's types omit that a body can be an iterable.
    const options = { method, path, headers, body: (body ?? null) as Dispatcher.DispatchOptions['body'] };
    pool.dispatch(options, new ResponseRelay({ response, body, waiting }, resolve));
  });
}

/** Responses with these statuses have no body, whatever their headers say (RFC 9110, section 6.4.1). */
const BODILESS: ReadonlySet<number> = new Set([204, 205, 304]);

/** Streams the instance's response to the client, with backpressure. */
class ResponseRelay implements Dispatcher.DispatchHandler, WaitingRequest {
  readonly #response: ServerResponse;
  readonly #body: ReplayableBody | undefined;
  readonly #waiting: Set<WaitingRequest> | undefined;
  readonly #settle: (failure?: AttemptFailure) => void;
  #controller: Dispatcher.DispatchController | undefined;
  #isFrozen = false;
  #badAnswer: Error | undefined;

  constructor(
    { response, body, waiting }: Pick<AttemptOptions, 'response' | 'body' | 'waiting'>,
    settle: (failure?: AttemptFailure) => void,
  ) {
    this.#response = response;
    this.#body = body;
    this.#waiting = waiting;
    this.#settle = settle;
    response.once('close', this.#onClose);
    waiting?.add(this);
  }

  giveUp(): void {
    if (!this.#controller || !mayRepeat(this.#response.req, { sent: true }, this.#body)) return;
    this.#isFrozen = true;
    this.#controller.abort(new Error('the instance has left the list and gives no sign of life'));
  }

  readonly #onClose = (): void => {
    this.#controller?.abort(new Error('the client has left'));
  };

  onRequestStart(controller: Dispatcher.DispatchController): void {
    this.#controller = controller;
    if (this.#response.destroyed) this.#onClose();
  }

  onResponseStart(
    _: Dispatcher.DispatchController,
    status: number,
    headers: Record<string, string | string[] | undefined>,
    message?: string,
  ): void {
    if (status < 200) return this.#passOnHint(status, headers);
    this.#waiting?.delete(this);
    const response = this.#response;
    const passed = responseHeaders(headers);
    // 204 and 205 must not have a length. A 304 keeps it, because it describes the cached response.
    if (status === 204 || status === 205) delete passed['content-length'];
    try {
      if (isHttp2(response)) response.writeHead(status, withoutRepeats(passed));
      // undici decoded the status message as UTF-8, and Node writes one byte per character.
      else response.writeHead(status, Buffer.from(message ?? '').toString('latin1'), passed);
    } catch (error) {
      for (const name of response.getHeaderNames()) response.removeHeader(name);
      this.#badAnswer = error as Error;
      throw error;
    }
  }

  /** Forwards 1xx responses such as 103 Early Hints, over HTTP/2 only: some HTTP/1.1 clients take them as final (RFC 8297, section 3). */
  #passOnHint(status: number, headers: Record<string, string | string[] | undefined>): void {
    const { stream } = this.#response as unknown as Http2ServerResponse;
    if (isHttp2(this.#response) && !stream.destroyed)
      stream.additionalHeaders({ ...withoutRepeats(responseHeaders(headers)), ':status': status });
  }

  onResponseData(controller: Dispatcher.DispatchController, chunk: Buffer): void {
    if (BODILESS.has(this.#response.statusCode)) return;
    if (this.#response.write(chunk)) return;
    controller.pause();
    this.#response.once('drain', () => controller.resume());
  }

  onResponseEnd(): void {
    this.#response.off('close', this.#onClose);
    this.#response.end();
    this.#settle();
  }

  onResponseError(_: Dispatcher.DispatchController, error: Error & { code?: string }): void {
    const response = this.#response;
    this.#waiting?.delete(this);
    response.off('close', this.#onClose);
    if (response.destroyed) return this.#settle();
    if (response.headersSent && error.code === 'UND_ERR_RES_CONTENT_LENGTH_MISMATCH' && BODILESS.has(response.statusCode)) {
      // undici waited for the body that the length announced.
      response.end();
      return this.#settle();
    }
    if (response.headersSent) {
      // Only a broken connection tells the client that the response is incomplete.
      response.destroy();
      return this.#settle();
    }
    if (this.#badAnswer || PARSE_ERRORS.has(error.name)) return this.#settle({ kind: 'badAnswer', error: this.#badAnswer ?? error });
    const isInvalid = error.code === 'UND_ERR_INVALID_ARG' || error.code === 'UND_ERR_NOT_SUPPORTED';
    this.#settle(isInvalid ? { kind: 'invalid' } : { kind: 'cut', sent: this.#controller !== undefined, frozen: this.#isFrozen, error });
  }
}

const isHttp2 = (response: ServerResponse): boolean => response.req.httpVersionMajor === 2;

/** Names of undici's errors for a response that it could not parse. */
const PARSE_ERRORS: ReadonlySet<string> = new Set(['HTTPParserError', 'HeadersOverflowError', 'ResponseContentLengthMismatchError']);
