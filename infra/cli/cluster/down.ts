import { existsSync, readdirSync } from 'node:fs';
import type { Command } from 'commander';
import { attachCluster, deleteClusterData, stopCluster } from '../../cluster/launch.ts';
import { temporalConfig } from '../../connect/temporal.ts';
import { hostFileOf } from '../../directory/host-file.ts';
import { clusterDirectory, clusterLayoutOf } from '../../directory/layout.ts';
import { hasHandWrittenClusterFile } from '../../directory/written-by-hand.ts';
import { print, printJson, withNpxPrefix } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { formatMs } from '../../terminal/units.ts';
import { shutDownGuests } from '../ecs/local-guests.ts';
import { localVerb } from '../shared/verb.ts';

interface Flags extends VerbOptions {
  deleteData?: boolean;
}

const LIST_JOBS_MS_MAX = 2_000;
const JOBS_MAX = 1_000;
const JOBS_SHOWN_MAX = 10;

/** `feitian down`: stops the local cluster. `hasHandWrittenClusterFile` detects the cluster.json of a multi-host cluster, which it cannot stop. */
export function register(program: Command): void {
  localVerb(
    program,
    'down',
    'stop the local cluster, and check that none of its processes are left',
    'feitian down',
    'feitian down --delete-data',
  )
    .option('--delete-data', 'then delete all its data')
    .answer(down);
}

async function down({ dir, json, deleteData = false }: Flags): Promise<void> {
  const startedMs = performance.now();
  const directory = clusterDirectory(dir);
  if (existsSync(hostFileOf(directory)))
    throw new Error(`${directory} has a host of a cluster: "systemctl stop feitian-host" stops it, and "feitian leave" removes it`);
  const jobs = await runningJobs(directory);
  if (jobs.length > 0) {
    const named = `${jobs.slice(0, JOBS_SHOWN_MAX).join(', ')}${jobs.length > JOBS_SHOWN_MAX ? ', …' : ''}`;
    process.stderr.write(
      withNpxPrefix(`feitian: these jobs run, and ${deleteData ? 'end here' : 'go on after the next feitian up'}: ${named}\n`),
    );
  }
  if (!deleteData) await shutDownGuests(directory);
  const stopped = await stopCluster(directory);
  if (hasHandWrittenClusterFile(directory))
    throw new Error(
      `${directory}/cluster.json describes a cluster that was not started with "feitian up": stop its processes where they run. Nothing was ${stopped ? 'deleted' : 'changed'}`,
    );
  // A cluster that has ever started has a directory `postgres` here, or a link to one, unless it uses an external database.
  const isDatabaseElsewhere = existsSync(clusterLayoutOf(directory).homeFile) && !readdirSync(directory).includes('postgres');
  const otherFiles = deleteData ? await deleteClusterData(directory) : [];
  const ms = Math.round(performance.now() - startedMs);
  if (json) printJson({ dir: directory, stopped, deleted: deleteData, ms, ...(jobs.length > 0 ? { jobs } : {}) });
  else {
    print(stopped ? `stopped after ${formatMs(ms)}; no process is left and all ports are free` : `no cluster is running in ${directory}`);
    if (deleteData) print(describeDeleted(directory, otherFiles));
    if (deleteData && isDatabaseElsewhere) print('its tables are still in the database of FEITIAN_DATABASE_URL');
  }
}

/** Ids of the running jobs. Empty if Temporal does not answer quickly, because a broken cluster must be stoppable too. */
async function runningJobs(dir: string): Promise<string[]> {
  try {
    if (hasHandWrittenClusterFile(dir) || !existsSync(clusterLayoutOf(dir).recordFile)) return [];
    const { info } = await attachCluster(dir);
    const [{ lazyClient }, { listJobs }] = await Promise.all([import('../../temporal/connect.ts'), import('../../operations/job-list.ts')]);
    const client = await lazyClient(await temporalConfig(dir, info));
    const listing = client.withDeadline(Date.now() + LIST_JOBS_MS_MAX, () => listJobs(client, { limit: JOBS_MAX, running: true }));
    return (await listing.finally(() => client.connection.close())).map(({ id }) => id);
  } catch {
    return [];
  }
}

function describeDeleted(directory: string, otherFiles: readonly string[]): string {
  if (otherFiles.length > 0)
    return `removed the cluster from ${directory}, which also has other files: ${otherFiles.slice(0, 5).join(', ')}`;
  return existsSync(directory) ? `${directory} has no data of a cluster any more` : `removed ${directory}`;
}
