import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';
import { defineService, idempotentMethod, streamMethod } from '../kuafu/contract.ts';
import { resourceOf } from '../kuafu/resource-contract.ts';

/** The errors of `otsRowsService`, through which SQL queries (ODPS) read whole OTS tables. ODPS itself checks the rights of its user. */
export class OtsRowsError extends FeitianError<'UnknownTable' | 'Interrupted'> {
  /** `Interrupted`: the database is unavailable, or the caller was too slow. A retry can succeed. */
  static readonly codes = ['UnknownTable', 'Interrupted'] as const;
}

const summarySchema = z.object({
  name: z.string(),
  /** The partition key, and the sort key if there is one. */
  keys: z.array(z.object({ name: z.string(), type: z.enum(['S', 'N', 'B']) })),
  items: z.int(),
  /** Size as DynamoDB counts it. */
  bytes: z.int(),
});
export type OtsTableSummary = z.output<typeof summarySchema>;

/**
 * This service reads any table, so only trusted services may call it. It requires the right to read the cluster key from which all access keys'
 * secrets derive, since that key opens every table anyway. ODPS already has this right, so its token needs no new kind of resource, which older
 * processes would reject during an upgrade. Requiring a right in Pangu instead would admit ordinary users, who have such rights too.
 */
const SERVICE_ACCESS = { operation: 'read', on: (_request: unknown, cluster: string) => resourceOf('zhongkui', cluster, 's3-key') };

export const otsRowsService = defineService('ots-rows', {
  errors: OtsRowsError,
  methods: {
    /** Lists the tables, except those that an import or a restore is still filling. Errors: Interrupted. */
    list: idempotentMethod({ response: z.object({ tables: z.array(summarySchema) }), access: SERVICE_ACCESS }),
    /**
     * Streams all items of these tables from one snapshot. The server first sends the tables' summaries, then JSON lines, where `place` is the index
     * of their table. A line can span messages. The items are complete only once the reply arrives. Errors: all of OtsRowsError.
     */
    read: streamMethod({
      request: z.object({ names: z.array(z.string()).min(1) }),
      down: z.union([z.object({ tables: z.array(summarySchema) }), z.object({ place: z.int() })]),
      response: z.object({}),
      access: SERVICE_ACCESS,
    }),
  },
});
