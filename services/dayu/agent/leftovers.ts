/**
 * Finds the processes of service instances from the state files below a Tubo's directory, so that a local cluster's launcher can end them when Dayu's
 * agent cannot. This includes instances that are being stopped (`leaving`), and process groups whose main process has ended.
 */
import { readdir } from 'node:fs/promises';
import type { ProcessIdentity } from '../../base/process.ts';
import { applicationPaths, servicesDirectory } from './paths.ts';
import { findProcess } from './process-run.ts';
import { readState } from './state-file.ts';

export async function findInstanceProcesses(tuboDataDir: string): Promise<ProcessIdentity[]> {
  const directory = servicesDirectory(tuboDataDir);
  const names = await readdir(directory).catch(() => []);
  const found = await Promise.all(names.map((name) => instancesOf(directory, name)));
  return found.flat();
}

async function instancesOf(directory: string, application: string): Promise<ProcessIdentity[]> {
  const paths = applicationPaths(directory, application);
  const state = await readState(paths.stateFile).catch(() => undefined);
  const records = [...Object.entries(state?.instances ?? {}), ...Object.entries(state?.leaving ?? {})];
  const found = await Promise.all(
    records.map(async ([role, record]) => {
      const { pid, startTime } = record;
      return pid !== undefined && startTime !== undefined ? { pid, startTime } : await findProcess(record, paths.pidFile(role));
    }),
  );
  return found.filter((identity) => identity !== undefined);
}
