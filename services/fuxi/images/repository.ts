/** Reads one repository of a registry, by the OCI distribution specification. All content is checked against its digest. */
import { createReadStream } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { backoffMs } from '../../base/backoff.ts';
import type { Clock } from '../../base/clock.ts';
import { digestOf } from '../../base/digest.ts';
import { hasCode, messageOf, tryOr } from '../../base/errors.ts';
import { assertScratchSpace, fileBytes } from '../../base/measure-disk.ts';
import { systemRandom } from '../../base/random.ts';
import { readBody } from '../../connections/client.ts';
import { DIGEST, type ImageReference } from '../core/images/reference.ts';
import { ImageError } from '../images-contract.ts';
import { type Descriptor, MANIFEST_TYPES } from './manifest.ts';
import { RegistrySession, type SessionOptions } from './registry-session.ts';

const TRIES_MAX = 5;
const BACKOFF = { firstMs: 1_000, maxMs: 10_000 };
/** A rate limit that lasts longer is reported instead. */
const RETRY_AFTER_MS_MAX = 60_000;
const HEADERS = { manifests: { accept: MANIFEST_TYPES.join(', ') }, blobs: {} };

export interface RepositoryOptions extends SessionOptions {
  clock: Pick<Clock, 'sleep'>;
}

export const hasDigest = async (file: string, digest: string): Promise<boolean> =>
  `sha256:${await digestOf(createReadStream(file))}` === digest;

/** Errors of all methods: ImageRefused, RegistryUnavailable. */
export class Repository {
  readonly #session: RegistrySession;
  readonly #options: RepositoryOptions;

  constructor(reference: ImageReference, options: RepositoryOptions) {
    this.#session = new RegistrySession(reference, options);
    this.#options = options;
  }

  /** Returns the digest that a tag has now. It asks with HEAD, which Docker Hub does not count as a pull. */
  resolve(tag: string): Promise<string> {
    return this.#withRetries(async () => {
      const { headers } = (await this.#session.request('HEAD', `manifests/${tag}`, HEADERS.manifests)).resume();
      const digest = String(headers['docker-content-digest']);
      return DIGEST.test(digest) ? digest : `sha256:${await digestOf([await this.#read('manifests', tag)])}`;
    });
  }

  /** Undefined if the content is no JSON. */
  readJson(kind: keyof typeof HEADERS, digest: string): Promise<unknown> {
    return this.#withRetries(async () => {
      const body = await this.#read(kind, supported(digest));
      if (`sha256:${await digestOf([body])}` !== digest) throw corrupt(digest);
      return tryOr(() => JSON.parse(String(body)), undefined);
    });
  }

  /** Writes a layer to a new file. A download that was cut goes on where it has stopped. @param onProgress gets the size of the file */
  download(layer: Descriptor, file: string, onProgress: (bytes: number) => void): Promise<void> {
    return this.#withRetries(async () => {
      await this.#downloadRest(layer, file, onProgress);
      if (await hasDigest(file, layer.digest)) return;
      await rm(file);
      throw corrupt(layer.digest);
    });
  }

  async #downloadRest({ digest, size }: Descriptor, file: string, onProgress: (bytes: number) => void): Promise<void> {
    await using handle = await open(file, 'a');
    let bytes = await fileBytes(file);
    if (bytes === size) return;
    const response = await this.#session.request('GET', `blobs/${supported(digest)}`, bytes > 0 ? { range: `bytes=${bytes}-` } : {});
    // A server may ignore the range.
    if (response.statusCode === 200) await handle.truncate((bytes = 0));
    for await (const block of blocksOf(response)) {
      bytes += block.length;
      if (bytes > size) throw new ImageError('ImageRefused', `the layer ${digest} is larger than its manifest says`);
      assertScratchSpace(dirname(file), block.length);
      await handle.appendFile(block);
      onProgress(bytes);
    }
  }

  async #read(kind: keyof typeof HEADERS, version: string): Promise<Buffer> {
    return readBody(blocksOf(await this.#session.request('GET', `${kind}/${version}`, HEADERS[kind])));
  }

  async #withRetries<T>(work: () => Promise<T>): Promise<T> {
    const { clock, signal } = this.#options;
    for (let tries = 1; ; tries++) {
      try {
        return await work();
      } catch (error) {
        if (!hasCode(error, 'RegistryUnavailable') || tries === TRIES_MAX || signal.aborted) throw error;
        const waitMs = Math.max(Number(error.details.retryAfterMs ?? 0), backoffMs(tries, systemRandom, BACKOFF));
        if (waitMs > RETRY_AFTER_MS_MAX) throw error;
        await clock.sleep(waitMs, signal).catch(() => Promise.reject(error));
      }
    }
  }
}

/** Tells the errors of the connection from those of its reader, such as a full disk. */
async function* blocksOf(response: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  try {
    yield* response;
  } catch (cause) {
    throw new ImageError('RegistryUnavailable', `a download was cut: ${messageOf(cause)}`, { cause });
  }
}

function supported(digest: string): string {
  if (!DIGEST.test(digest)) throw new ImageError('ImageRefused', 'it has a digest other than SHA-256');
  return digest;
}

const corrupt = (digest: string): ImageError =>
  new ImageError('RegistryUnavailable', `the content that the registry sends for ${digest} does not have that digest`);
