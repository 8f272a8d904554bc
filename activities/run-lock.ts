import { hasCode, ignoreCodes } from '../services/base/errors.ts';
import type { NuwaClient } from '../services/nuwa/contract.ts';

export interface Holder {
  workflowId: string;
  runId: string;
}

export interface RunLockServices {
  nuwa: NuwaClient;
  isRunning(workflowId: string, runId: string): Promise<boolean>;
}

/**
 * Acquires a lock for a workflow run, as an entry at `path` in Nuwa that names the run. Nuwa's built-in locks end with the process that holds them,
 * but a run moves between processes. If the run ends without releasing its lock, the next caller takes it over.
 * @returns undefined if the lock was acquired, or else the other run that holds it
 */
export async function takeRunLock({ nuwa, isRunning }: RunLockServices, path: string, holder: Holder): Promise<Holder | undefined> {
  const value = Buffer.from(JSON.stringify(holder));
  for (;;) {
    if (await nuwa.create(path, value, { parents: true }).then(() => true, ignoreCodes('NodeExists'))) return undefined;
    try {
      const { value: held, version } = await nuwa.get(path);
      const other = JSON.parse(Buffer.from(held).toString()) as Holder;
      if (other.runId === holder.runId) return undefined;
      if (await isRunning(other.workflowId, other.runId)) return other;
      await nuwa.set(path, value, { version });
      return undefined;
    } catch (error) {
      if (!hasCode(error, 'NoNode', 'BadVersion')) throw error; // another run changed the lock meanwhile: read it again
    }
  }
}

/** Releases a lock. Does nothing if this run does not hold it. */
export async function releaseRunLock({ nuwa }: Pick<RunLockServices, 'nuwa'>, path: string, holder: Holder): Promise<void> {
  try {
    const { value, version } = await nuwa.get(path);
    if ((JSON.parse(Buffer.from(value).toString()) as Holder).runId !== holder.runId) return;
    await nuwa.delete(path, { version });
  } catch (error) {
    if (!hasCode(error, 'NoNode', 'BadVersion')) throw error;
  }
}
