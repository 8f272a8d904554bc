/** The router treats the OTS frontends as one service without an application, which gets DynamoDB requests unless their `Host` is another's. */
import { isLoopback } from '../../base/is-loopback.ts';
import type { ServiceName } from './host.ts';
import type { InstanceRegistration } from './services.ts';

/** The empty name cannot clash with a real application. */
export const TABLE_FRONTENDS = { application: '', role: 'ots' } as const satisfies ServiceName;

/** @param target the header `X-Amz-Target` */
export const isForTables = (target: unknown): boolean => typeof target === 'string' && /^DynamoDB(Streams)?_20120810\./.test(target);

/**
 * Finds the OTS frontend of a process. Each process registers in Nuwa for metrics scraping, and that entry's attribute `at.ots` has the address of
 * its frontend. Undefined for a frontend without a fixed port (it announces no address), with a certificate if there is no `caFile`
 * to verify it, or on another host's loopback.
 */
export function frontendIn(
  attributes: Readonly<Record<string, unknown>>,
  pid: number | undefined,
  ownHost: string,
  caFile?: string,
): InstanceRegistration | undefined {
  const [, scheme, host, port] = /^(tcp|tls):\/\/(.+):(\d+)$/.exec(String(attributes[`at.${TABLE_FRONTENDS.role}`])) ?? [];
  if (host === undefined || (scheme === 'tls' && caFile === undefined)) return undefined;
  if (isLoopback(host) && attributes.host !== ownHost) return undefined;
  return {
    ...TABLE_FRONTENDS,
    version: String(attributes.version ?? ''),
    host,
    port: Number(port),
    pid,
    ...(scheme === 'tls' && { caFile }),
  };
}
