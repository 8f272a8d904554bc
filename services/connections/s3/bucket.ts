/**
 * Signs and sends the requests to one bucket. It uses the signer of the AWS SDK, but not its client: that one takes settings from the host's
 * variables and files, loads modules lazily, and buffers an answer of any size.
 */
import { createHash, createHmac } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { SignatureV4 } from '@smithy/signature-v4';
import type { SourceData } from '@smithy/types';
import { backoffMs } from '../../base/backoff.ts';
import { hasCode } from '../../base/errors.ts';
import { systemRandom } from '../../base/random.ts';
import { ConnectionError } from '../contract.ts';
import { networkFailure, responseFailure } from './failures.ts';
import type { HttpClient, HttpRequest, HttpResponse } from './http-client.ts';
import { type BucketAddress, parseBucketUrl } from './parse-url.ts';

const TRIES = 4;
/** Google's frontend appends to this header before the signature is checked. */
const UNSIGNED_HEADERS = new Set(['accept-encoding']);
const ACTIONS = { GET: 'read', HEAD: 'read', PUT: 'write', POST: 'write', DELETE: 'remove' };

export interface BucketRequest {
  method: keyof typeof ACTIONS;
  /** Relative to the connection's prefix. Absent for a listing. */
  key?: string;
  query?: Record<string, string>;
  headers?: Record<string, string>;
  body?: Buffer;
  /** The error statuses that the caller handles. */
  expected?: number[];
}

export class Bucket {
  readonly address: BucketAddress;
  readonly #http: HttpClient;
  readonly #signal: AbortSignal | undefined;

  constructor(url: string, http: HttpClient, signal?: AbortSignal) {
    this.address = parseBucketUrl(url);
    this.#http = http;
    this.#signal = signal;
  }

  /** Adds the connection's prefix. Some servers resolve `..`, which would lead out of it. */
  fullKey(key: string): string {
    const full = this.address.prefix + key;
    if (/(^|[/\\])\.\.?[/\\]|\p{Surrogate}/u.test(full))
      throw new ConnectionError('Refused', `the path ${key} must be valid Unicode, without "./" and "../"`);
    return full;
  }

  async send(request: BucketRequest): Promise<HttpResponse> {
    for (let tries = 1; ; tries++) {
      try {
        return await this.#sendOnce(request);
      } catch (error) {
        if (!hasCode(error, 'Unavailable') || tries === TRIES || this.#signal?.aborted) throw error;
        await delay(backoffMs(tries, systemRandom, { firstMs: 200 }));
      }
    }
  }

  async #sendOnce(request: BucketRequest): Promise<HttpResponse> {
    const { method, key, expected = [] } = request;
    const response = await this.#http.send(this.address.root, await this.#sign(request)).catch((error) => {
      throw networkFailure(this.address, error);
    });
    // The completion of an upload can fail after its status was sent.
    const hasFailed = response.status >= 300 || (method === 'POST' && response.body.includes('<Error'));
    if (!hasFailed || expected.includes(response.status)) return response;
    throw responseFailure(this.address, key === undefined ? 'list objects' : `${ACTIONS[method]} ${key}`, response);
  }

  async #sign({ method, key, query = {}, headers: given, body }: BucketRequest): Promise<HttpRequest> {
    const { root, region, credentials } = this.address;
    const path = root.pathname + (key === undefined ? '' : this.fullKey(key).split('/').map(encode).join('/'));
    // A bucket with Object Lock demands the checksum.
    const ofBody = body && { 'content-length': `${body.length}`, 'content-md5': createHash('md5').update(body).digest('base64') };
    const unsigned = {
      method,
      protocol: root.protocol,
      hostname: root.hostname,
      path,
      query,
      body,
      headers: { host: root.host, ...ofBody, ...given },
    };
    const signer = credentials && new SignatureV4({ service: 's3', region, credentials, sha256: Sha256, uriEscapePath: false });
    const { headers } = (await signer?.sign(unsigned, { unsignableHeaders: UNSIGNED_HEADERS })) ?? unsigned;
    const search = Object.entries(query).map(([name, value]) => `${name}=${encode(value)}`);
    return { method, path: search.length > 0 ? `${path}?${search.join('&')}` : path, headers, body, signal: this.#signal };
  }
}

const encode = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`);

class Sha256 {
  readonly #hash: { update(data: Uint8Array): void; digest(): Buffer };

  constructor(secret?: SourceData) {
    this.#hash = secret ? createHmac('sha256', secret as Uint8Array) : createHash('sha256');
  }

  update(data: SourceData): void {
    this.#hash.update(data as Uint8Array);
  }

  async digest(): Promise<Uint8Array> {
    return this.#hash.digest();
  }
}
