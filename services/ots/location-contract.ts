/** The cluster-wide setting for which database stores the OTS tables: the cluster's own, or an RDS database. A frontend is an OTS server. */
import { z } from 'zod';
import { defineService, idempotentMethod } from '../kuafu/contract.ts';
import { rootResourceOf } from '../kuafu/resource-contract.ts';
import { databaseName } from '../rds/contract.ts';
import { OtsError } from './contract.ts';

/** The setting's path in Nuwa, out of reach of ZooKeeper clients. If it does not exist, the tables are in the cluster's own database. */
export const TABLES_LOCATION_PATH = '/dayu/rds/ots/place';
export const TABLES_LOCATION_LOCK_PATH = '/dayu/rds/ots/lock';

/** Refers to the RDS database by name, not id, so that restoring a lost one under its name brings the tables back. Frontends connect to `router`. */
const inRds = z.object({ database: databaseName, router: z.string().regex(/^([\w.-]+|\[[\da-f:]+\])$/i, 'must be a host without a port') });
export type RdsLocation = z.output<typeof inRds>;

/** Null means the cluster's own database. RPC messages call this location `place`. */
export const tablesLocationSchema = inRds.nullable();
export type TablesLocation = z.output<typeof tablesLocationSchema>;

export const parseTablesLocation = (value: Uint8Array): TablesLocation =>
  tablesLocationSchema.parse(JSON.parse(new TextDecoder().decode(value)));

export const describeTablesLocation = (location: TablesLocation): string =>
  location ? `the database ${location.database}` : "the cluster's own database";

const statusSchema = z.object({
  place: tablesLocationSchema,
  /** Number of tables. Absent if the database does not answer. */
  tables: z.int().optional(),
  problems: z.array(z.string()),
});
export type LocationStatus = z.output<typeof statusSchema>;

export const otsLocationService = defineService('ots-place', {
  errors: OtsError,
  methods: {
    status: idempotentMethod({ response: statusSchema, access: { operation: 'read', on: rootResourceOf('ots') } }),
    /**
     * Switches to another database, or completes an interrupted switch. Also needs `admin` on the database's Dayu service. `force`: switch even if
     * the current database was removed. Errors: ResourceInUseException (the current database has tables), ResourceNotFoundException,
     * ValidationException, ServiceUnavailable.
     */
    use: idempotentMethod({
      request: z.object({ place: tablesLocationSchema, force: z.boolean().default(false) }),
      response: statusSchema,
      access: { operation: 'admin', on: rootResourceOf('ots') },
    }),
  },
});
