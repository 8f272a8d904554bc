/** What `up --secure` could not turn on. `up` and `status` print these lines. */
import type { ClusterInfo } from '../directory/cluster-file.ts';
import type { Isolation } from './options.ts';
import { describeIsolation } from './sandbox.ts';

export interface SecurityFacts extends Pick<ClusterInfo, 'prometheus' | 'alertmanager' | 'grafana'> {
  isolation: Isolation;
  /** Set for servers that the cluster did not start. */
  externalDatabaseUrl: string | undefined;
  externalTemporal: { hasTls: boolean } | undefined;
}

export function listUnprotected({
  isolation,
  externalDatabaseUrl,
  externalTemporal,
  prometheus,
  alertmanager,
  grafana,
}: SecurityFacts): string[] {
  const monitoring = [prometheus && 'Prometheus', alertmanager && 'Alertmanager', grafana && 'Grafana'].filter(Boolean).join(', ');
  return [
    ...describeIsolation(isolation),
    externalTemporal &&
      'the gate cannot guard the server of TEMPORAL_ADDRESS: let only this cluster reach it, and list all its ports in FEITIAN_CLOSED_ADDRESSES',
    externalTemporal?.hasTls === false && 'the connection to TEMPORAL_ADDRESS has no TLS: set TEMPORAL_TLS=true',
    externalDatabaseUrl &&
      !/[?&]sslmode=verify-full(&|$)/.test(externalDatabaseUrl) &&
      'FEITIAN_DATABASE_URL does not require verified TLS: add sslmode=verify-full',
    'the ports for ZooKeeper clients and for metrics have no TLS',
    monitoring && `no TLS and no login for viewers: ${monitoring}; leave them out with --no-monitoring`,
  ].filter((line): line is string => Boolean(line));
}

export const describeUnprotected = ({ unprotected = [] }: Pick<ClusterInfo, 'unprotected'>): string[] =>
  unprotected.map((line) => `not protected: ${line}`);
