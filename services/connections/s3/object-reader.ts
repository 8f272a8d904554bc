/** Lists and reads the objects of connections, for Tubo. Errors: OutsideObjectsError. */
import { readFileSync } from 'node:fs';
import { hasCode, ignoreCodes } from '../../base/errors.ts';
import type { CallContext } from '../../kuafu/contract.ts';
import type { Secrets } from '../../secrets/client.ts';
import { ConnectionError, connectionReference, kindOfUrl } from '../contract.ts';
import { type OutsideObjects, OutsideObjectsError } from '../objects-contract.ts';
import { Bucket } from './bucket.ts';
import { HttpClient, type HttpOptions } from './http-client.ts';
import { listPage } from './list-objects.ts';
import { type ObjectRange, readRange, versionOf } from './read-range.ts';

/** Reads keep a URL this long, so that not every block costs a call to the secret store. */
const URL_CACHE_MS = 10_000;
/** Requests end this long before the caller's deadline, so that it learns the reason. */
const REPLY_MS = 1_000;

export interface ReaderOptions extends Pick<HttpOptions, 'dial'> {
  secrets: Pick<Secrets, 'read'>;
  caFile?: string | undefined;
}

interface NamedConnection {
  group: string;
  connection: string;
}

type Call = Pick<CallContext, 'signal' | 'remainingMs'>;

const idOf = ({ group, connection }: NamedConnection): string => `${connection}@${group}`;

export class ObjectReader {
  readonly #secrets: ReaderOptions['secrets'];
  readonly #http: HttpClient;
  readonly #urls = new Map<string, string>();

  constructor({ secrets, caFile, dial }: ReaderOptions) {
    this.#secrets = secrets;
    this.#http = new HttpClient({ dial, ca: () => caFile && readFileSync(caFile, 'utf8') });
  }

  async list(request: Parameters<OutsideObjects['list']>[0], call: Call): ReturnType<OutsideObjects['list']> {
    return this.#withBucket(await this.#readUrl(request), call, async (bucket) => {
      const { objects, next } = await listPage(bucket, request.prefix, request.after);
      return { objects: objects.map((object) => ({ key: object.key, size: object.size, version: versionOf(bucket, object) })), next };
    });
  }

  async read(request: NamedConnection & ObjectRange, call: Call): Promise<Buffer> {
    const readAt = (url: string): Promise<Buffer | undefined> => this.#withBucket(url, call, (bucket) => readRange(bucket, request));
    const cached = this.#urls.get(idOf(request));
    // The connection may have got another key or bucket since it was cached.
    const bytes = (cached && (await readAt(cached).catch(ignoreCodes('BucketRefused')))) || (await readAt(await this.#readUrl(request)));
    if (bytes) return bytes;
    throw new OutsideObjectsError(
      'NoSuchObject',
      `${request.key} of the connection ${request.connection} was replaced or removed after the job had found it`,
    );
  }

  async #readUrl({ group, connection }: NamedConnection): Promise<string> {
    const [id, reference] = [idOf({ group, connection }), connectionReference(connection)];
    const { [reference]: url = '' } = await this.#secrets.read(group, [reference]).catch((error) => {
      throw hasCode(error, 'UnknownSecret', 'UnreadableSecret') ? new OutsideObjectsError('BucketRefused', error.reason) : error;
    });
    if (kindOfUrl(url) !== 's3')
      throw new OutsideObjectsError('BucketRefused', `the connection ${connection} is to a database, which has no paths`);
    if (!this.#urls.has(id)) setTimeout(() => this.#urls.delete(id), URL_CACHE_MS).unref();
    this.#urls.set(id, url);
    return url;
  }

  async #withBucket<T>(url: string, call: Call, use: (bucket: Bucket) => Promise<T>): Promise<T> {
    const deadline = new AbortController();
    const timer = setTimeout(() => deadline.abort(), Math.max(0, call.remainingMs() - REPLY_MS));
    call.signal.addEventListener('abort', () => deadline.abort());
    try {
      return await use(new Bucket(url, this.#http, deadline.signal));
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error;
      throw new OutsideObjectsError(error.code === 'Refused' ? 'BucketRefused' : 'BucketUnreachable', error.reason);
    } finally {
      clearTimeout(timer);
    }
  }
}
