/** The Temporal server of a local cluster: the development server of Temporal's CLI, with its database in a file, tuned for speed. */

import { existsSync, readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { runProgram } from '../../services/base/run-program.ts';
import { type StorageMark, storageMarkSchema } from '../../services/pangu/core/storage-mark.ts';
import { writePrivateFile } from '../directory/private-file.ts';
import { ClusterError } from '../errors.ts';
import { CLI_TYPE, SEARCH_ATTRIBUTES } from '../temporal/search-attributes.ts';

const LOOPBACK = '127.0.0.1';

export interface TemporalPorts {
  /** Another address than LOOPBACK works only with the firewall of sandbox.ts. */
  host?: string;
  grpc: number;
  ui: number;
  http: number;
  metrics: number;
}

/**
 * By default the server reads each of its queues 20 times a second, so each sequential step of a workflow takes 51 ms. With these settings and
 * SQLite's write-ahead log, a step takes 12 ms, and the server runs 309 activities a second instead of 145, and 48 workflows instead of 23. A task
 * queue keeps its order only with one partition.
 */
export const DYNAMIC_CONFIG: Record<string, number> = {
  'matching.numTaskqueueReadPartitions': 1,
  'matching.numTaskqueueWritePartitions': 1,
  // Each deployed pipeline is a Worker Deployment. The default is 100.
  'matching.maxDeployments': 1000,
  'history.transferProcessorMaxPollRPS': 2000,
  'history.timerProcessorMaxPollRPS': 2000,
  'history.visibilityProcessorMaxPollRPS': 2000,
  'history.transferProcessorMaxPollHostRPS': 5000,
  'history.timerProcessorMaxPollHostRPS': 5000,
  'history.visibilityProcessorMaxPollHostRPS': 5000,
};

/** Configuration for a cluster whose restore has paused workflows. The feature is experimental in Temporal, so other clusters leave it off. */
export const WITH_WORKFLOW_PAUSE = { ...DYNAMIC_CONFIG, 'frontend.WorkflowPauseEnabled': true };

/** `synchronous=1`: nothing is lost when the server is killed, but a power loss may lose the latest commits. */
const PRAGMAS: Record<string, string | number> = { journal_mode: 'wal', synchronous: 1 };

/** Optional flags, which older versions of the CLI don't know. */
const OPTIONAL_FLAGS = ['--ui-disable-news-fetch'];

export async function temporalCommand(
  cli: string,
  databaseFile: string,
  namespace: string,
  ports: TemporalPorts,
  dynamicConfig: Record<string, number | boolean> = DYNAMIC_CONFIG,
): Promise<{ command: string; args: string[] }> {
  const { stdout: help } = await runProgram(cli, ['server', 'start-dev', '--help'], { timeoutMs: 20_000 });
  const args = [
    'server',
    'start-dev',
    '--ip',
    ports.host ?? LOOPBACK,
    '--db-filename',
    databaseFile,
    '--log-level',
    'warn',
    '--log-format',
    'json',
  ];
  args.push('--port', `${ports.grpc}`, '--ui-port', `${ports.ui}`, '--http-port', `${ports.http}`, '--metrics-port', `${ports.metrics}`);
  if (namespace !== 'default') args.push('--namespace', namespace);
  for (const [key, value] of Object.entries(dynamicConfig)) args.push('--dynamic-config-value', `${key}=${value}`);
  for (const [name, value] of Object.entries(PRAGMAS)) args.push('--sqlite-pragma', `${name}=${value}`);
  for (const [name, type] of Object.entries(SEARCH_ATTRIBUTES)) args.push('--search-attribute', `${name}=${CLI_TYPE[type]}`);
  args.push(...OPTIONAL_FLAGS.filter((flag) => help.includes(flag)));
  return { command: cli, args };
}

/** Returns the first start's namespace, kept in `file`, because it has the jobs. A later TEMPORAL_NAMESPACE may be meant for another server. */
export function pinNamespace(file: string, wanted: string | undefined): string {
  if (existsSync(file)) return readFileSync(file, 'utf8').trim();
  const namespace = wanted || 'default';
  writePrivateFile(file, `${namespace}\n`);
  return namespace;
}

/** Waits until the server answers and knows the namespace and our search attributes. Uses its HTTP API, which needs no gRPC client. */
export async function awaitTemporal({ host = LOOPBACK, http }: TemporalPorts, namespace: string, signal: AbortSignal): Promise<void> {
  const url = `http://${host}:${http}/cluster/namespaces/${encodeURIComponent(namespace)}/search-attributes`;
  for (;;) {
    signal.throwIfAborted();
    const known = await fetch(url, { signal }).then(
      (response) => response.text(),
      () => '',
    );
    if (Object.keys(SEARCH_ATTRIBUTES).every((name) => known.includes(`"${name}"`))) return;
    await delay(25, undefined, { signal });
  }
}

/** Key of the storage mark in the namespace's custom data. The mark (id and generation) says which Pangu storage this history belongs to. */
const MARK_KEY = 'feitian-storage';

/** Retention of the histories of closed workflows. The development server's default is one day. */
const RETENTION = `${30 * 86_400}s`;

export async function readTemporalMark(
  { host = LOOPBACK, http }: Pick<TemporalPorts, 'host' | 'http'>,
  namespace: string,
): Promise<StorageMark | undefined> {
  const reply = await fetch(`http://${host}:${http}/cluster/namespaces/${encodeURIComponent(namespace)}`);
  const { namespaceInfo } = (await reply.json()) as { namespaceInfo: { data?: Record<string, string> } };
  const text = namespaceInfo.data?.[MARK_KEY];
  return text === undefined ? undefined : storageMarkSchema.parse(JSON.parse(text));
}

/** Finds the namespace that has a storage mark, which is the cluster's. */
export async function markedNamespace({ host = LOOPBACK, http }: Pick<TemporalPorts, 'host' | 'http'>): Promise<string> {
  const reply = await fetch(`http://${host}:${http}/cluster/namespaces?pageSize=1000`);
  const { namespaces } = (await reply.json()) as { namespaces: { namespaceInfo: { name: string; data?: Record<string, string> } }[] };
  return namespaces.find(({ namespaceInfo }) => namespaceInfo.data?.[MARK_KEY])?.namespaceInfo.name ?? 'default';
}

/** Writes the storage mark, and sets the retention of histories. */
export async function writeTemporalMark(
  { host = LOOPBACK, http }: Pick<TemporalPorts, 'host' | 'http'>,
  namespace: string,
  mark: StorageMark,
): Promise<void> {
  const url = `http://${host}:${http}/cluster/namespaces/${encodeURIComponent(namespace)}/update`;
  const body = JSON.stringify({
    updateInfo: { data: { [MARK_KEY]: JSON.stringify(mark) } },
    config: { workflowExecutionRetentionTtl: RETENTION },
  });
  const reply = await fetch(url, { method: 'POST', body });
  if (!reply.ok) throw new ClusterError('StartFailed', `Temporal did not accept the mark of the storage: ${await reply.text()}`);
}
