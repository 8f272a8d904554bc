import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { describeProblem, issueProblems } from '../../services/base/problems.ts';
import { ClusterError } from '../errors.ts';
import { bypassProxyFor, clearPostgresVariables } from './foreign-settings.ts';
import { clusterLayoutOf } from './layout.ts';

/** `cluster.json`: the addresses of a running cluster. A public format, which other programs read. */
const knownSchema = z.object({
  name: z.string(),
  /** The addresses of the control hosts, in a cluster of `feitian init`. Each serves all the ports for users. */
  hosts: z.array(z.string()).optional(),
  temporal: z.object({
    address: z.string(),
    namespace: z.string(),
    /** Address of the Web UI; absent if the cluster uses an external Temporal server and FEITIAN_TEMPORAL_UI is not set. */
    ui: z.string().optional(),
    /** A PEM file with the authority of the gate's certificate. */
    ca: z.string().optional(),
  }),
  /** Without the password in a secure cluster, and in a file of `feitian cluster-file`. */
  postgres: z.object({ url: z.string() }),
  /** `kuafu`: `host:port`, or `tls://host:port` in a cluster with TLS. */
  nuwa: z.object({ kuafu: z.array(z.string()), zookeeper: z.array(z.string()) }),
  nodes: z.array(z.object({ id: z.string(), rack: z.string() })),
  processes: z
    .array(
      z.object({
        role: z.string(),
        node: z.string().optional(),
        /** Name of the instance, for roles with several processes that belong to no node, such as `nuwa-1`. */
        instance: z.string().optional(),
        pid: z.number().int(),
        log: z.string(),
      }),
    )
    .default([]),
  /** `http`: the router's `host:port`, which selects a service by the request's host name. Absent in a cluster that runs no services. */
  router: z.object({ http: z.string(), tls: z.boolean().optional() }).optional(),
  /** Endpoint for S3 clients. Absent in a cluster without OSS. */
  oss: z.object({ endpoint: z.string(), region: z.string() }).optional(),
  /** Endpoint for DynamoDB clients. Absent in a cluster without OTS. */
  ots: z.object({ endpoint: z.string(), region: z.string() }).optional(),
  /** Endpoint for Postgres clients, which may use any database name. `user` is the administrator's. */
  sql: z.object({ address: z.string(), user: z.string().optional(), passwordFile: z.string().optional() }).optional(),
  /** Address of the pages that show jobs, days and data. */
  pages: z.string().optional(),
  prometheus: z.string().optional(),
  alertmanager: z.string().optional(),
  grafana: z.string().optional(),
  admin: z.object({ keyFile: z.string() }),
  /** Client certificate for programs on this host, in a cluster with TLS. */
  tls: z.object({ certificateFile: z.string(), keyFile: z.string() }).optional(),
  /** Whether `temporal` is the gate, and all ports have TLS. */
  secure: z.boolean().optional(),
  /** What `--secure` or `--sandbox` could not turn on in a local cluster, as sentences. */
  unprotected: z.array(z.string()).optional(),
  /** Whether jobs must name their submitter; `feitian job submit` does so automatically. */
  requireSubmitter: z.boolean().optional(),
  /** Whether the programs of jobs run in a sandbox, as separate users. */
  fence: z.boolean().optional(),
  /** Whether the cluster runs the network bridge to ECS guests. */
  ecsBridge: z.boolean().optional(),
  /** Directories of this host whose files jobs may use. */
  sharedDirectories: z.array(z.string()).optional(),
});
export type ClusterInfo = z.infer<typeof knownSchema>;
/** Allows unknown keys, because each role may add an entry for its endpoint. */
export const clusterInfoSchema = knownSchema.loose();

/**
 * Reads `cluster.json`. Also changes this process's environment, so that proxy and PG* settings meant for other servers do not apply to the cluster.
 * Errors: NotRunning.
 */
export async function readClusterInfo(directory: string): Promise<ClusterInfo> {
  const { clusterFile, dir } = clusterLayoutOf(directory);
  const text = await readFile(clusterFile, 'utf8').catch((cause) => {
    if (cause.code === 'EACCES')
      throw new ClusterError('NotRunning', `this account may not read ${clusterFile}; ask the administrator for "feitian key export"`, {
        cause,
      });
    if (existsSync(join(dir, 'host.json')))
      throw new ClusterError('NotRunning', `the host in ${dir} has not reached its cluster; see ${join(dir, 'logs', 'agent.log')}`, {
        cause,
      });
    throw new ClusterError('NotRunning', `no cluster is running in ${dir}; start one with "feitian up"`, { cause });
  });
  const info = parseInfo(text);
  bypassProxyFor(addressesOf(info));
  if (info.processes.some(({ role }) => role === 'postgres')) clearPostgresVariables();
  return info;
}

/** Reports readable errors, because the file may be written by hand. */
function parseInfo(text: string): ClusterInfo {
  const parsed = clusterInfoSchema.safeParse(JSON.parse(text));
  if (parsed.success) return parsed.data;
  throw new Error(parsed.error.issues.flatMap(issueProblems).map(describeProblem).join('; '));
}

function addressesOf({ nuwa, router, oss, ots, sql, temporal, prometheus, alertmanager, grafana }: ClusterInfo): string[] {
  const optional = [router?.http, oss?.endpoint, ots?.endpoint, sql?.address, temporal.ui, prometheus, alertmanager, grafana];
  return [...nuwa.kuafu, ...nuwa.zookeeper, ...optional.filter((address) => address !== undefined)];
}
