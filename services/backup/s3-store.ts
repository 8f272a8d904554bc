/**
 * A backup store in S3-compatible object storage. An object becomes visible only when it is complete, and is listed at once. Settings that the
 * store's URL omits come from the standard AWS sources: the environment, `~/.aws`, or the host's IAM role.
 */
import { Readable } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import type { S3Client } from '@aws-sdk/client-s3';
import { messageOf } from '../base/errors.ts';
import { findS3Settings } from '../base/s3-settings.ts';
import type { BackupStore, ListedFile } from './contract.ts';
import { BackupError } from './errors.ts';
import { partsOfName } from './file-name.ts';
import type { S3Address } from './s3-address.ts';

/**
 * An object has at most 10,000 parts, which some services require to be equally long, so this size limits a file to 78 GiB. A backup uploads eight
 * chunks at a time, so larger parts would need more memory.
 */
const PART_BYTES = 8 * 1024 * 1024;
const PARTS_AT_ONCE = 2;
/** Unfinished uploads older than this are deleted. Even the largest file takes less time. */
const ABANDONED_MS = 2 * 86_400_000;
const TRIES = 5;
const CONNECT_MS = 10_000;
const IDLE_TIMEOUT_MS = 120_000;

/** Explanations for errors that a user must fix. Other errors, such as an unreachable server, may be temporary. */
const REASONS: Readonly<Record<string, string>> = {
  NoSuchBucket: 'there is no such bucket',
  AccessDenied: 'access is denied: the key must be allowed to list the bucket, and to read, write and delete its objects',
  Forbidden: 'access is denied: the key must be allowed to list the bucket, and to read, write and delete its objects',
  InvalidAccessKeyId: 'the service does not know the access key',
  SignatureDoesNotMatch: 'the secret key is not the one of the access key',
  CredentialsProviderError:
    'no access key was found. Put one into ~/.aws/credentials, or into AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY before "feitian up"',
};

/** Errors that mean that the requested object does not exist. They are handled by the callers. */
const NOT_FOUND_ERRORS = ['NoSuchKey', 'NotFound', 'InvalidRange'];
/** HTTP status codes of permanent errors. Others may be temporary. */
const PERMANENT_STATUSES = [400, 401, 403, 404];
/** S3 services use different error names for a lack of space. */
const FULL = /Quota|StorageFull|InsufficientStorage/;
const UNREACHABLE = ['ECONNREFUSED', 'ECONNRESET', 'ENOTFOUND', 'EAI_AGAIN', 'EHOSTUNREACH', 'ENETUNREACH', 'ETIMEDOUT'];

interface Connection {
  /** Imported only when it is needed, because that takes a tenth of a second. */
  sdk: typeof import('@aws-sdk/client-s3');
  client: S3Client;
}

export class S3Store implements BackupStore {
  readonly location: string;
  readonly #address: S3Address;
  #opened: Promise<Connection> | undefined;

  constructor(address: S3Address) {
    this.#address = address;
    this.location = `s3://${address.bucket}/${address.prefix}`;
  }

  async put(name: string, content: AsyncIterable<Uint8Array>): Promise<void> {
    const { Upload } = await import('@aws-sdk/lib-storage');
    await this.#request(({ client }) =>
      new Upload({
        client,
        params: { ...this.#objectOf(name), Body: Readable.from(content, { objectMode: false }) },
        partSize: PART_BYTES,
        queueSize: PARTS_AT_ONCE,
      }).done(),
    );
  }

  async *get(name: string, start = 0): AsyncIterable<Uint8Array> {
    let position = start;
    let version: string | undefined;
    for (let tries = 1; ; tries++) {
      const { Body, ETag } = await this.#request(({ sdk, client }) =>
        client.send(
          new sdk.GetObjectCommand({
            ...this.#objectOf(name),
            ...(position > 0 ? { Range: `bytes=${position}-` } : {}),
            ...(version ? { IfMatch: version } : {}),
          }),
        ),
      ).catch((error: Error) => {
        if (error.name === 'NoSuchKey') throw new BackupError('NotStored', `${name} is not in ${this.location}`, { cause: error });
        if (error.name === 'InvalidRange') return { Body: undefined, ETag: undefined }; // the object ends before `start`
        throw error;
      });
      version ??= ETag;
      try {
        for await (const piece of (Body ?? []) as AsyncIterable<Uint8Array>) {
          position += piece.length;
          tries = 0;
          yield piece;
        }
        return;
      } catch (error) {
        // The connection broke: continue after the bytes that were received.
        if (tries >= TRIES) throw error;
        await delay(100 * 2 ** tries);
      }
    }
  }

  async has(name: string): Promise<boolean> {
    return await this.#request(({ sdk, client }) => client.send(new sdk.HeadObjectCommand(this.#objectOf(name)))).then(
      () => true,
      (error: Error) => {
        if (error.name === 'NotFound') return false;
        throw error;
      },
    );
  }

  async *list(prefix: string): AsyncIterable<ListedFile> {
    const { bucket, prefix: root } = this.#address;
    let pageToken: string | undefined;
    do {
      const { Contents = [], NextContinuationToken } = await this.#request(({ sdk, client }) =>
        client.send(new sdk.ListObjectsV2Command({ Bucket: bucket, Prefix: `${root}${prefix}`, ContinuationToken: pageToken })),
      );
      for (const { Key, Size } of Contents) if (Key) yield { name: Key.slice(root.length), bytes: Size ?? 0 };
      pageToken = NextContinuationToken;
    } while (pageToken !== undefined);
  }

  async remove(name: string): Promise<void> {
    await this.#request(({ sdk, client }) => client.send(new sdk.DeleteObjectCommand(this.#objectOf(name))));
  }

  async clearAbandoned(nowMs: number): Promise<void> {
    const { bucket, prefix } = this.#address;
    const { Uploads = [] } = await this.#request(({ sdk, client }) =>
      client.send(new sdk.ListMultipartUploadsCommand({ Bucket: bucket, Prefix: prefix })),
    );
    for (const { Key, UploadId, Initiated } of Uploads) {
      if (!Initiated || Initiated.getTime() > nowMs - ABANDONED_MS) continue;
      await this.#request(({ sdk, client }) => client.send(new sdk.AbortMultipartUploadCommand({ Bucket: bucket, Key, UploadId })));
    }
  }

  #objectOf(name: string): { Bucket: string; Key: string } {
    return { Bucket: this.#address.bucket, Key: `${this.#address.prefix}${partsOfName(name).join('/')}` };
  }

  async #request<T>(request: (opened: Connection) => Promise<T>): Promise<T> {
    this.#opened ??= this.#open().catch((error) => {
      this.#opened = undefined;
      throw error;
    });
    try {
      return await request(await this.#opened);
    } catch (error) {
      const { name, code, $metadata } = error as { name: string; code?: string; $metadata?: { httpStatusCode?: number } };
      if (NOT_FOUND_ERRORS.includes(name)) throw error;
      const failure =
        code && UNREACHABLE.includes(code) ? 'the service cannot be reached' : FULL.test(name) ? 'there is no space left' : undefined;
      if (failure) throw new BackupError('PlaceFailed', `${this.location}: ${failure} (${messageOf(error)})`, { cause: error });
      const isRefusal = PERMANENT_STATUSES.includes($metadata?.httpStatusCode ?? 0);
      const reason = REASONS[name] ?? (isRefusal ? 'the service rejected the request' : undefined);
      if (reason === undefined) throw error;
      throw new BackupError('BadStore', `${this.location}: ${reason} (${messageOf(error)})`, { cause: error });
    }
  }

  async #open(): Promise<Connection> {
    const settings = await findS3Settings(this.#address).catch((cause) => {
      throw new BackupError('BadStore', `${this.location}: ${messageOf(cause)}`, { cause });
    });
    const sdk = await import('@aws-sdk/client-s3');
    const client = new sdk.S3Client({
      ...settings,
      maxAttempts: TRIES,
      requestHandler: { connectionTimeout: CONNECT_MS, socketTimeout: IDLE_TIMEOUT_MS },
    });
    return { sdk, client };
  }
}
