/** Master methods with which chunk servers compare the rows of the database with the replicas on their disks. Part of `masterService`. */
import { z } from 'zod';
import { idempotentMethod } from '../kuafu/contract.ts';
import { PEER } from './access-contract.ts';
import { idSchema, nodeSchema } from './contract-fields.ts';

export const REPORT_MAX = 1_000;

export const reportMethods = {
  /** Lists the non-empty chunks that a node should have according to the database, ordered by id, starting after the id `after`. */
  heldChunks: idempotentMethod({
    request: z.object({ node: nodeSchema, after: idSchema.optional(), limit: z.int().min(1).max(REPORT_MAX) }),
    response: z.object({ chunks: z.array(idSchema), more: z.boolean() }),
    access: PEER,
  }),
  /**
   * Sent by a node's own chunk server. `lost`: the files are no longer on its disks; `bad`: the files exist, but have wrong checksums.
   * Replicas that turn out to be fine are not changed. The last replica of a chunk is never removed: its disk may come back.
   */
  reportReplicas: idempotentMethod({
    request: z.object({ node: nodeSchema, lost: z.array(idSchema).max(REPORT_MAX), bad: z.array(idSchema).max(REPORT_MAX) }),
    access: PEER,
  }),
};
