/**
 * The RPC service through which the cluster reads the buckets of connections. Each Tubo serves it: to its own runners, and to the roles that plan
 * jobs and check lineage. So those never have a bucket's key, and every request passes the firewall of a node's sandbox.
 */
import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';
import { defineService, idempotentMethod, type ServiceClient } from '../kuafu/contract.ts';
import { resourceOf } from '../kuafu/resource-contract.ts';
import { READ_BYTES_MAX } from '../oss/files-contract.ts';
import { connectionName } from './contract.ts';

export const OUTSIDE_OBJECTS_CODES = [
  'BucketRefused', // no retry can help: a wrong key, a missing bucket or connection
  'BucketUnreachable',
  'NoSuchObject', // this version was replaced or removed
] as const;

export class OutsideObjectsError extends FeitianError<(typeof OUTSIDE_OBJECTS_CODES)[number]> {
  static readonly codes = OUTSIDE_OBJECTS_CODES;
}

/** Attempts get `run` on this, because `run` on the quota group would also let them start jobs. It does not cover the groups below. */
export const bucketsResource = ({ group }: { group: string }, cluster: string): string =>
  resourceOf('fuxi', cluster, 'buckets', encodeURIComponent(group));

const connectionFields = { group: z.string().min(1), connection: connectionName };

export const outsideObjectsService = defineService('outside-objects', {
  errors: OutsideObjectsError,
  methods: {
    /** Needs the same right as `read`, unless Shennong calls. Versions suit `objectContentVersion` of OSS. */
    list: idempotentMethod({
      request: z.object({ ...connectionFields, prefix: z.string(), after: z.string().optional() }),
      response: z.object({
        objects: z.array(z.object({ key: z.string(), size: z.int(), version: z.string() })),
        /** To pass as `after`; absent on the last page. */
        next: z.string().optional(),
      }),
      access: 'identified',
    }),
    /** Returns fewer than `length` bytes only at the end of the object. */
    read: idempotentMethod({
      request: z.object({
        ...connectionFields,
        key: z.string(),
        version: z.string(),
        offset: z.int().min(0),
        length: z.int().min(1).max(READ_BYTES_MAX),
      }),
      replyAttachment: true,
      access: { operation: 'run', on: bucketsResource },
    }),
  },
});

export type OutsideObjects = ServiceClient<typeof outsideObjectsService>;
