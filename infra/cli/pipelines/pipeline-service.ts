/** A deployed pipeline as a service of Dayu. Its release also holds the job document of its runs. */

import { ignoreCodes } from '../../../services/base/errors.ts';
import type { Application } from '../../../services/dayu/contract.ts';
import { deploymentOf } from '../../../services/fuxi/core/job-master/pipelines.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { dayuMasterOf } from '../../connect/dayu.ts';
import { deployedJobOf } from '../../pipelines/versions.ts';
import type { PreparedJob } from '../fuxi/send-job.ts';
import { assertName, shortHash } from './read-pipeline.ts';

export const STOP_MS_MAX = 10_000;

/** `home`: the directory of the team that has the versions, or empty. */
export function descriptorOf(name: string, version: string, job: PreparedJob, home: string) {
  const worker = {
    builtIn: true,
    command: ['pipeline', 'keep', name, version],
    environment: { PIPELINE_JOB: JSON.stringify(job), ...(home ? { PIPELINE_HOME: home } : {}) },
    instances: 1,
    ports: { health: 0 },
    resources: { cpu: 0.1, memoryMiB: 384 },
    // Bundling a version can block the process for seconds.
    health: { http: { port: 'health' }, timeoutMs: 20_000, killAfterMs: 120_000 },
    drainMs: 0,
    stopGraceMs: STOP_MS_MAX,
  };
  return { name: deploymentOf(name), version: `${version}-${shortHash(JSON.stringify(worker))}`, roles: { worker } };
}

export const deployedHomeOf = ({ releases, desired }: Application): string =>
  releases.find(({ version }) => version === desired?.version)?.descriptor.roles.worker?.environment.PIPELINE_HOME ?? '';

export const findService = (dir: string, name: string): Promise<Application | undefined> =>
  withClusterConnection(dir, (connection) =>
    dayuMasterOf(connection)
      .application({ application: deploymentOf(name) })
      .catch(ignoreCodes('UnknownApplication')),
  );

export async function requireDeployed(dir: string, name: string): Promise<PreparedJob> {
  assertName(name);
  const service = await findService(dir, name);
  const job = service && deployedJobOf(service);
  if (!job) throw new Error(`no pipeline ${name} is deployed; see: feitian pipeline list`);
  return job;
}
