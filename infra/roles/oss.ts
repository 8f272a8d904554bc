import { icebergHandler } from '../../services/odps/client.ts';
import { startOss } from '../../services/oss/server.ts';
import type { StartRole } from '../../services/roles/config-contract.ts';

/** Role `oss`, which also serves the tables of ODPS to other engines. */
export const start: StartRole = (config) => startOss(config, icebergHandler);
