import type { Readable } from 'node:stream';
import type { S3Request } from '../http/request.ts';
import type { Bucket, ObjectStore } from '../store-contract.ts';

/** The context of one S3 operation. The caller is already authenticated, and authorized for the action that http/calls.ts lists. */
export interface ServiceCall {
  readonly request: S3Request;
  readonly store: ObjectStore;
  readonly region: string;
  /** Authorizes a further action, such as reading the source of a copy. Throws AccessDenied. */
  allow(action: string, bucket: Bucket, key?: string): void;
  /** Whether everyone may read an object. */
  isPublic(bucket: Bucket, key: string): boolean;
  hasKey(accessKeyId: string): Promise<boolean>;
}

export interface BucketCall extends ServiceCall {
  readonly bucket: Bucket;
}

export interface ObjectCall extends BucketCall {
  readonly key: string;
}

export interface S3Response {
  /** @default 200 */
  readonly status?: number;
  /** Undefined values are omitted. */
  readonly headers?: Readonly<Record<string, string | undefined>>;
  /** A string is XML unless the headers say otherwise. A stream needs a `content-length` header. */
  readonly body?: string | Buffer | Readable;
}

/** Handles one S3 operation. Each file of this folder has one operation, or those of one subresource, such as `?cors`. */
export type Operation<C extends ServiceCall> = (call: C) => Promise<S3Response>;
