/**
 * What the S3 protocol (http/, ops/) needs from the storage (store/). The storage knows nothing of HTTP, XML or access rights, but its errors are
 * S3Errors. Object keys are any text of 1 to 1,024 bytes in UTF-8, and are not interpreted as paths.
 */
import type { Readable } from 'node:stream';

/** `off`: versioning was never enabled. */
export type Versioning = 'off' | 'enabled' | 'suspended';

export interface Bucket {
  readonly name: string;
  readonly createdAtMs: number;
  /** Id of the access key that created the bucket. */
  readonly owner: string;
  readonly versioning: Versioning;
  /** Null: no limit. */
  readonly bytesMax: number | null;
  readonly objectsMax: number | null;
  /** Bucket configurations of the S3 layer, by name, such as `policy`, `cors`, `lifecycle`, `tagging`. */
  readonly settings: Readonly<Record<string, unknown>>;
}

/** A byte range of a file in Pangu. */
export type Extent = readonly [file: number, offset: number, length: number];

/** Stored bytes. They are garbage-collected after a while unless an object or a part refers to them. */
export interface Content {
  readonly size: number;
  readonly extents: readonly Extent[];
}

export interface Retention {
  readonly mode: 'GOVERNANCE' | 'COMPLIANCE';
  readonly untilMs: number;
}

export type ChecksumAlgorithm =
  | 'CRC32'
  | 'CRC32C'
  | 'CRC64NVME'
  | 'MD5'
  | 'SHA1'
  | 'SHA256'
  | 'SHA512'
  | 'XXHASH64'
  | 'XXHASH3'
  | 'XXHASH128';

export interface Checksum {
  readonly algorithm: ChecksumAlgorithm;
  /** In base64. A composite checksum ends with the number of parts: `…-3`. */
  readonly value: string;
  readonly type: 'FULL_OBJECT' | 'COMPOSITE';
}

/** The metadata that is stored with an object. */
export interface ObjectDetails {
  /** HTTP headers that are returned unchanged, with lowercase names: `content-type`, `cache-control` and so on. */
  readonly headers?: Readonly<Record<string, string>>;
  /** User metadata, without the prefix `x-amz-meta-`. */
  readonly metadata?: Readonly<Record<string, string>>;
  readonly tags?: Readonly<Record<string, string>>;
  readonly checksum?: Checksum;
  /** Only for multipart objects. */
  readonly parts?: readonly { readonly number: number; readonly size: number; readonly checksum?: string }[];
  readonly retention?: Retention;
  readonly legalHold?: boolean;
  /** Data that is opaque to the store, such as an ACL. */
  readonly other?: Readonly<Record<string, unknown>>;
}

export interface ObjectVersion {
  readonly key: string;
  /** The string `null` if the version was written while versioning was not enabled. */
  readonly versionId: string;
  readonly isLatest: boolean;
  readonly isDeleteMarker: boolean;
  /** Without quotes. Empty for a delete marker. */
  readonly etag: string;
  readonly modifiedAtMs: number;
  readonly content: Content;
  readonly details: ObjectDetails;
}

/** A precondition, called with the current version while the object is locked. It throws to prevent the change. */
export type Condition = (current: ObjectVersion | undefined) => void;

export interface NewObject {
  readonly bucket: string;
  readonly key: string;
  readonly content: Content;
  readonly etag: string;
  readonly details: ObjectDetails;
  readonly condition?: Condition | undefined;
}

export interface Removed {
  /** Id of the new delete marker or of the removed version. Absent if versioning is off or nothing existed. */
  readonly versionId?: string;
  readonly isDeleteMarker: boolean;
}

export interface ListOptions {
  readonly prefix?: string | undefined;
  /** Keys that contain the delimiter after the prefix are rolled up into one common prefix. */
  readonly delimiter?: string | undefined;
  /** Only keys after this one. If it ends with the delimiter and is a common prefix, that prefix is left out too. */
  readonly after?: string | undefined;
  /** Limit for keys plus common prefixes, 0 to 1,000. */
  readonly max: number;
}

export interface ObjectPage {
  readonly objects: readonly ObjectVersion[];
  readonly prefixes: readonly string[];
  /** The last key or common prefix of the page, to pass as `after`. Absent on the last page. */
  readonly next?: string;
}

export interface VersionPage {
  /** Sorted by key, then newest first. */
  readonly versions: readonly ObjectVersion[];
  readonly prefixes: readonly string[];
  readonly next?: { readonly key: string; readonly versionId?: string };
}

export interface Upload {
  readonly id: string;
  readonly bucket: string;
  readonly key: string;
  readonly startedAtMs: number;
  /** Id of the access key that started the upload. */
  readonly owner: string;
  /** Details of the object that the upload will create. */
  readonly details: ObjectDetails;
}

export interface Part {
  readonly number: number;
  readonly etag: string;
  readonly modifiedAtMs: number;
  readonly content: Content;
  readonly checksum?: Checksum;
}

export interface UploadPage {
  readonly uploads: readonly Upload[];
  readonly prefixes: readonly string[];
  readonly next?: { readonly key: string; readonly id?: string };
}

/** Methods that name a bucket fail with NoSuchBucket. */
export interface ObjectStore {
  /** Errors: BucketAlreadyExists, BucketAlreadyOwnedByYou. */
  createBucket(bucket: Pick<Bucket, 'name' | 'owner' | 'settings'> & { versioning?: Versioning }): Promise<void>;
  bucket(name: string): Promise<Bucket>;
  /** Sorted by name. */
  buckets(): Promise<Bucket[]>;
  /** Settings that are given replace those of the same name; null removes one. */
  changeBucket(
    name: string,
    change: Partial<Pick<Bucket, 'versioning' | 'bytesMax' | 'objectsMax'>> & { settings?: Readonly<Record<string, unknown>> },
  ): Promise<void>;
  /** Also aborts the bucket's multipart uploads. Errors: BucketNotEmpty. */
  removeBucket(name: string): Promise<void>;

  /** Stores bytes. `isPart`: for a part of a multipart upload. If the source fails, so does the call, and nothing is left. */
  writeBytes(source: AsyncIterable<Uint8Array>, options?: { isPart?: boolean }): Promise<Content>;
  /** Bytes `start` up to but not including `end`. A small range is returned as one buffer. */
  readBytes(content: Content, start?: number, end?: number): Promise<Buffer | Readable>;

  /** Creates the object atomically. Errors: QuotaExceeded; those of the condition. */
  putObject(object: NewObject): Promise<ObjectVersion>;
  /** The latest version if none is named. Also returns delete markers. @returns undefined if there is none */
  find(bucket: string, key: string, versionId?: string): Promise<ObjectVersion | undefined>;
  /**
   * Without a version id: removes the object or adds a delete marker, depending on versioning. With one: deletes that version permanently.
   * `condition` gets the version that would be removed or hidden.
   */
  remove(bucket: string, key: string, options?: { versionId?: string | undefined; condition?: Condition | undefined }): Promise<Removed>;
  /** Changes an object version's metadata. Errors: NoSuchKey, NoSuchVersion. */
  changeDetails(
    bucket: string,
    key: string,
    versionId: string | undefined,
    change: (version: ObjectVersion) => ObjectDetails,
  ): Promise<ObjectVersion>;
  list(bucket: string, options: ListOptions): Promise<ObjectPage>;
  listVersions(bucket: string, options: ListOptions & { afterVersion?: string | undefined }): Promise<VersionPage>;

  startUpload(upload: Pick<Upload, 'bucket' | 'key' | 'owner' | 'details'>): Promise<Upload>;
  /** Finds a multipart upload. Errors: NoSuchUpload, as for all methods that take an upload. */
  upload(bucket: string, key: string, id: string): Promise<Upload>;
  /** Replaces a part with the same number. */
  putPart(upload: Upload, part: Omit<Part, 'modifiedAtMs'>): Promise<Part>;
  /** Sorted by part number. */
  parts(upload: Upload, options?: { after?: number; max?: number }): Promise<Part[]>;
  /** Makes one object of the parts with these numbers and removes the upload, in one transaction. */
  completeUpload(upload: Upload, numbers: readonly number[], object: Omit<NewObject, 'bucket' | 'key' | 'content'>): Promise<ObjectVersion>;
  abortUpload(upload: Upload): Promise<void>;
  /** Sorted by key, then by start time. */
  uploads(bucket: string, options: ListOptions & { afterId?: string | undefined }): Promise<UploadPage>;
}
