import { join } from 'node:path';
import type { Client } from '@temporalio/client';
import type { TemporalConfig } from '../../services/roles/config-contract.ts';
import type { ClusterInfo } from '../cluster/cluster-file.ts';
import { temporalFromEnvironment } from '../temporal-config.ts';
import { answerOn } from '../terminal/answer.ts';
import { withWaitNotice } from '../terminal/wait-notice.ts';
import { readClusterFile } from './cluster.ts';

export async function withTemporal<T>(dir: string, use: (client: Client, cluster: ClusterInfo) => Promise<T>): Promise<T> {
  const cluster = await readClusterFile(dir);
  const config = await temporalConfig(dir, cluster);
  const { connectClient } = await import('../temporal/connect.ts');
  const client = await withWaitNotice(`for Temporal at ${config.address}`, connectClient(config));
  try {
    return await use(client, cluster);
  } finally {
    await client.connection.close();
  }
}

/** Address and namespace come from cluster.json. Keys and certificates are never stored there, so they come from the environment. */
export async function temporalConfig(dir: string, { temporal: { address, namespace } }: ClusterInfo): Promise<TemporalConfig> {
  const fromEnvironment = await temporalFromEnvironment(process.env, join(dir, 'tls'));
  return fromEnvironment?.address === address ? { ...fromEnvironment, namespace } : { address, namespace };
}

/** URL of the workflow list in Temporal's Web UI; `undefined` if the Web UI's address is unknown. */
export function workflowsUrl({ temporal: { ui, namespace } }: ClusterInfo): string | undefined {
  const base = ui?.replace(/\/+$/, '');
  return base && `${base}/namespaces/${encodeURIComponent(namespace)}/workflows`;
}

export function workflowRunUrl(cluster: ClusterInfo, workflowId: string, runId: string): string | undefined {
  const base = workflowsUrl(cluster);
  return base && `${base}/${encodeURIComponent(workflowId)}/${runId}/history`;
}

export interface Temporal {
  client: Client;
  cluster: ClusterInfo;
}

/** Wraps the handler of a `feitian` command, so that it is called with a Temporal client. */
export const onTemporal = answerOn<Temporal>(({ dir }, use) => withTemporal(dir, (client, cluster) => use({ client, cluster })));
