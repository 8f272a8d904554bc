import { readFile } from 'node:fs/promises';
import { z } from 'zod';
import { writePrivateFile } from '../directory/private-file.ts';
import { startedProcessSchema } from '../supervisor/process-records.ts';
import type { ClusterShape } from './options.ts';

/**
 * `launcher.json`, the launcher's record of its processes, used by the next `up` or `down` if the launcher was killed. A pid and a start time
 * together identify a process uniquely. The record is written at every start of a process, before anything waits for it.
 */
const recordSchema = z.object({
  /** All descendants of this launcher have this id in their environment. */
  launchId: z.string(),
  processes: z.array(startedProcessSchema),
  ports: z.array(z.number().int()),
  /** What the next launcher needs to adopt the processes. Absent while the cluster starts, stops or is upgraded. */
  ready: z
    .object({
      dir: z.string(),
      build: z.string().optional(),
      shape: z.custom<ClusterShape>((shape) => typeof shape === 'object' && shape !== null),
      settings: z.record(z.string(), z.string()),
      sqlUser: z.string().optional(),
    })
    .optional(),
});
export type LauncherRecord = z.infer<typeof recordSchema>;

export function writeLauncherRecord(path: string, record: LauncherRecord): void {
  writePrivateFile(path, `${JSON.stringify(record, undefined, 2)}\n`);
}

export async function readLauncherRecord(path: string): Promise<LauncherRecord | undefined> {
  const text = await readFile(path, 'utf8').catch(() => undefined);
  return text === undefined ? undefined : recordSchema.parse(JSON.parse(text));
}
