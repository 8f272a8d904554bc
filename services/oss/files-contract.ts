import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';
import { defineService, idempotentMethod } from '../kuafu/contract.ts';
import { resourceOf } from '../kuafu/resource-contract.ts';

/** The RPC service through which jobs use `oss://<bucket>/<key>`. A job reads the versions that it listed, and its output appears atomically. */
export const OSS_FILES_CODES = [
  'NoSuchBucket',
  'NoSuchObject', // this version was removed
  'ObjectExists', // the destination already has objects
  'QuotaExceeded', // the bucket would exceed its quota
] as const;

export class OssFilesError extends FeitianError<(typeof OSS_FILES_CODES)[number]> {
  static readonly codes = OSS_FILES_CODES;
}

export const READ_BYTES_MAX = 4 * 1024 * 1024;
export const LIST_MAX = 1_000;

/**
 * The resource name, for permission checks, that covers all keys with this prefix. Keys are not paths: if a key has a segment that is illegal in
 * resource names, such as an empty one, the segments before it are used.
 */
export const keyResource = (cluster: string, bucket: string, key: string): string => resourceOf('oss', cluster, bucket, ...segmentsOf(key));

/**
 * Like `keyResource`, for calls between Feitian's own processes. These calls are checked against rights in Pangu, which holds all object data anyway.
 * An `oss` resource in their tokens would be refused during an upgrade, by processes of an earlier version that lack that resource kind.
 */
export const storedResource = (cluster: string, bucket: string, key: string): string =>
  resourceOf('pangu', cluster, '.oss', 'buckets', bucket, ...segmentsOf(key));

function segmentsOf(key: string): string[] {
  const segments: string[] = [];
  for (const segment of key.split('/')) {
    if (segment === '' || segment === '.' || segment === '..' || segment.includes('\0')) break;
    segments.push(segment);
  }
  return segments;
}

/** The resource for listing a prefix. The prefix's last segment is incomplete, so it is dropped. */
export const prefixResource = (cluster: string, bucket: string, prefix: string): string =>
  storedResource(cluster, bucket, prefix.slice(0, prefix.lastIndexOf('/') + 1));

/** Pangu files that become the objects below a prefix. A list of these is the change of the participant `objects` in Pangu's `publish`. */
export interface PrefixPublication {
  /** A second publication with the same id changes nothing. */
  readonly id: string;
  readonly bucket: string;
  readonly prefix: string;
  /** Replace the objects below the prefix. `parts`: only if all are named `part-NNNNN`, with or without `ending`. */
  readonly overwrite: boolean | 'parts';
  readonly ending?: string;
  readonly files: readonly { readonly from: string; readonly name: string }[];
}

/** Identifies the bytes of an object that `list` has returned, by its size and the ETag in its `version`. An equal upload keeps it. */
export const objectContentVersion = ({ size, version }: { size: number; version: string }): string => `${version.split(' ')[1]}:${size}`;

const objectFields = { bucket: z.string().min(1), key: z.string().min(1) };

export const ossFilesService = defineService('oss-files', {
  errors: OssFilesError,
  methods: {
    /** Lists objects, sorted by key. Errors: NoSuchBucket. */
    list: idempotentMethod({
      request: z.object({ bucket: z.string().min(1), prefix: z.string(), after: z.string().optional() }),
      response: z.object({
        objects: z.array(z.object({ key: z.string(), size: z.int(), version: z.string(), modifiedAtMs: z.number() })),
        /** The last key, to pass as `after`; absent on the last page. */
        next: z.string().optional(),
      }),
      access: { operation: 'read', on: ({ bucket, prefix }, cluster) => prefixResource(cluster, bucket, prefix) },
    }),
    /** Returns fewer than `length` bytes only at the end of the object. Errors: NoSuchObject. */
    read: idempotentMethod({
      request: z.object({ ...objectFields, version: z.string(), offset: z.int().min(0), length: z.int().min(1).max(READ_BYTES_MAX) }),
      replyAttachment: true,
      access: { operation: 'read', on: ({ bucket, key }, cluster) => storedResource(cluster, bucket, key) },
    }),
    /** Moves a Pangu file into one object. A repeated call with the same id changes nothing. Errors: NoSuchBucket, ObjectExists, QuotaExceeded. */
    put: idempotentMethod({
      request: z.object({ ...objectFields, id: z.string().min(1), overwrite: z.boolean(), from: z.string().regex(/^\//) }),
      response: z.object({}),
      idempotent: true,
      access: {
        operation: 'write',
        on: ({ bucket, key, from }, cluster) => [
          storedResource(cluster, bucket, key),
          resourceOf('pangu', cluster, ...from.split('/').slice(1)),
        ],
      },
    }),
    /**
     * Moves Pangu files into objects, in one transaction. With `overwrite`, they replace all objects below the prefix. A repeated call with the same
     * id succeeds and changes nothing. The exports of OTS call it. Errors: NoSuchBucket, ObjectExists, QuotaExceeded.
     */
    publish: idempotentMethod({
      request: z.object({
        id: z.string().min(1),
        bucket: z.string().min(1),
        /** Ends with a slash, or is empty for the whole bucket. */
        prefix: z.string(),
        overwrite: z.boolean(),
        files: z.array(z.object({ from: z.string().regex(/^\//), name: z.string().min(1) })),
      }),
      access: {
        operation: 'write',
        on: ({ bucket, prefix, files }, cluster) => [
          storedResource(cluster, bucket, prefix),
          ...files.map(({ from }) => resourceOf('pangu', cluster, ...from.split('/').slice(1))),
        ],
      },
    }),
  },
});
