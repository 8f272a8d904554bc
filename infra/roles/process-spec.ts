/** How a process that runs roles is started, in a local cluster and on a host. */

import { PROGRAMS_STOP_MS_MAX } from '../../services/fuxi/files-contract.ts';
import type { RoleNeeds } from '../../services/roles/contract.ts';
import type { ClusterLayout } from '../directory/layout.ts';
import { type ProcessSpec, STOP_TIERS } from '../supervisor/process-run.ts';
import { type RoleName, roleOf } from './all.ts';
import { endpointSettings } from './settings.ts';

/** Whether any of the roles has the given dependency. */
export const anyRoleNeeds = (roles: readonly RoleName[], what: keyof RoleNeeds): boolean => roles.some((role) => roleOf(role).needs[what]);

/** Roles that have tables, and the worker, which makes backups of them. */
export const usesDatabase = (roles: readonly RoleName[]): boolean => anyRoleNeeds(roles, 'database') || roles.includes('worker');

export function certificatesEnv(
  { caFile, caBundleFile, clientCertificateFile, certificates: { endpoints, rds } }: ClusterLayout,
  roles: readonly RoleName[],
): ProcessSpec['env'] {
  const settings = roles.flatMap((role) => roleOf(role).endpoint ?? []).map(endpointSettings);
  const files = settings.flatMap(({ certificate, key }) => (certificate && key ? [certificate, key] : []));
  return {
    ...Object.fromEntries(files.map(({ variable }) => [variable, endpoints])),
    ...(roles.includes('tubo')
      ? {
          FEITIAN_CA_FILE: caBundleFile,
          FEITIAN_RDS_CERTIFICATE: rds,
          FEITIAN_RDS_KEY: rds,
          FEITIAN_CLIENT_CERTIFICATE: clientCertificateFile,
        }
      : { FEITIAN_CA_FILE: caFile }),
  };
}

export function commonSpec({ entry }: { entry: { command: string; args: readonly string[] } }, name: string, roles: readonly RoleName[]) {
  return {
    role: name,
    command: entry.command,
    args: [...entry.args, 'run', ...roles],
    ready: 'message' as const,
    // At SIGTERM, Tubo leaves the deployed services running, so a full stop needs SIGINT.
    stopSignal: roles.includes('tubo') ? ('SIGINT' as const) : ('SIGTERM' as const),
    restartSignal: 'SIGTERM' as const,
    ...(roles.includes('tubo') && { programsMsMax: PROGRAMS_STOP_MS_MAX }),
    // On replacement, the new process starts before the old one stops, and waits for its port.
    startsBeside: roles.length === 1 && roleOf(roles[0]!).endpoint?.tls === true,
    // A shared process stops in the latest tier of its roles. Within it, roles stop in reverse list order: users first, then what they use.
    stopTier: Math.max(...roles.map((role) => STOP_TIERS[roleOf(role).shutdownTier])),
  };
}

/** Thread pool size of the SQL role. Each running query takes a thread, and long queries must not hold up small ones. */
export const SQL_THREADS = 32;
