import { mkdtemp, readdir, readFile, readlink, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { deleteClusterData, stopCluster } from '../../infra/cluster/launch.ts';
import { type LauncherRecord, readLauncherRecord } from '../../infra/cluster/launcher-record.ts';
import { clusterLayoutOf } from '../../infra/directory/layout.ts';
import { isPortFree, isReservedElsewhere } from '../../infra/setup/ports.ts';
import { isSameProcess } from '../../services/base/process.ts';

const made: string[] = [];

export async function newTestDirectory(): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), 'feitian-infra-'));
  made.push(dir);
  return dir;
}

/** For `afterAll`: whatever a test left running is stopped, and all directories are removed. */
export async function clearTestDirectories(): Promise<void> {
  for (const dir of made.splice(0)) {
    await stopCluster(dir);
    await deleteClusterData(dir).catch(() => {}); // no cluster was ever started in it
    await rm(dir, { recursive: true, force: true });
  }
}

/** The launcher's record of the cluster in `dir`. Read it while the cluster is up, and pass it to `leftOf` after it has stopped. */
export async function recordOf(dir: string): Promise<LauncherRecord> {
  const record = await readLauncherRecord(clusterLayoutOf(dir).recordFile);
  if (!record) throw new Error(`nothing is written down in ${dir}`);
  return record;
}

/** All that is left of a cluster: processes it started, processes that work in its directory, ports it used, files that say it is up. */
export async function leftOf(dir: string, record: LauncherRecord): Promise<string[]> {
  const left: string[] = [];
  for (const { name, pid, startTime } of record.processes) if (await isSameProcess(pid, startTime)) left.push(`${name} (${pid})`);
  for (const port of record.ports) if (!(await isPortFree(port)) && !(await isReservedElsewhere(port))) left.push(`port ${port}`);
  for (const name of await readdir(dir)) if (/^(cluster|launcher)\.|\.sock$/.test(name)) left.push(name);
  return [...left, ...(await processesNaming(dir))];
}

/** Processes whose command line, environment or working directory names the cluster's directory. Does not use the launcher's record. */
async function processesNaming(dir: string): Promise<string[]> {
  if (process.platform !== 'linux') return [];
  const found: string[] = [];
  for (const pid of await readdir('/proc')) {
    if (!/^\d+$/.test(pid) || Number(pid) === process.pid) continue;
    const [command, environment, cwd] = await Promise.all([
      readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => ''),
      readFile(`/proc/${pid}/environ`, 'utf8').catch(() => ''),
      readlink(`/proc/${pid}/cwd`).catch(() => ''),
    ]);
    if (`${command} ${environment} ${cwd}`.includes(dir)) found.push(`${pid}: ${command.replaceAll('\0', ' ')}`);
  }
  return found;
}
