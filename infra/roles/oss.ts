import { icebergHandler } from '../../services/odps/client.ts';
import { startOss } from '../../services/oss/server.ts';
import type { StartRole } from '../../services/roles/config-contract.ts';

/** Starts the role `oss`, which also serves the tables of ODPS in the Iceberg format, to engines such as Spark. */
export const start: StartRole = (config) => startOss(config, icebergHandler);
