import { startDayuMaster } from '../../services/dayu/master/server.ts';
import type { NuwaClient } from '../../services/nuwa/contract.ts';
import { ossRole } from '../../services/oss/role.ts';
import { REGION } from '../../services/ots/core/describe.ts';
import type { StartRole } from '../../services/roles/config-contract.ts';
import type { Endpoints } from '../../services/secrets/contract.ts';
import { readHost } from '../directory/host-file.ts';
import { LOOPBACK, storageEndpoints } from './host-endpoints.ts';
import { registeredProcesses } from './registered-processes.ts';

/** Starts the role `dayu-master`, whose secret store tells jobs where databases, buckets and tables are. */
export const start: StartRole = async (config) =>
  startDayuMaster(config, { workflows: await config.workflows!(), findEndpoints: (nuwa) => findEndpoints(nuwa, config.isSecure) });

async function findEndpoints(nuwa: NuwaClient, databasesHaveTls = false): Promise<Endpoints> {
  const host = process.env.FEITIAN_DIR && readHost(process.env.FEITIAN_DIR);
  if (host) return { routerHost: LOOPBACK, databasesHaveTls, ...storageEndpoints(host, LOOPBACK) };
  const processes = await registeredProcesses(nuwa);
  const [router, oss, ots] = ['router', 'oss', 'ots'].map((role) => processes.find(({ addresses }) => addresses[role])?.addresses[role]);
  const urlOf = ({ address, hasTls }: { address: string; hasTls: boolean }): string => `${hasTls ? 'https' : 'http'}://${address}`;
  const { schema, variable } = ossRole.settings.region;
  return {
    routerHost: router?.address.replace(/:\d+$/, ''),
    databasesHaveTls,
    oss: oss && { endpoint: urlOf(oss), region: schema.parse(process.env[variable] || undefined) },
    ots: ots && { endpoint: urlOf(ots), region: REGION },
  };
}
