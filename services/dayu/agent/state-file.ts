/**
 * The saved state of an application, which the agent needs after a restart: the desired deployment, and the processes that were started.
 */
import { mkdir, readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { z } from 'zod';
import { ignoreErrno } from '../../base/errno.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { deploymentSchema, digestSchema } from '../contract.ts';

/** One instance. The record is saved before the process starts, so that the process can be found by its `id` if the agent dies just then. */
export const instanceRecordSchema = z.object({
  id: z.string(),
  deployment: deploymentSchema,
  pid: z.int().optional(),
  startTime: z.string().optional(),
  ports: z.record(z.string(), z.int()),
  startedAtMs: z.number(),
  restarts: z.int(),
  /** Whether the instance was healthy when this record was written. */
  healthy: z.boolean(),
  /** The number of its volume set, if the role has volumes. */
  volume: z.int().optional(),
  /** Length of the log when the process was started. */
  logFrom: z.int(),
  /** Name of the instance's temporary directory. @default the name of the instance */
  tmp: z.string().optional(),
  /** Whether the node had a sandbox when the process was started. */
  hasSandbox: z.boolean().optional(),
});
export type InstanceRecord = z.output<typeof instanceRecordSchema>;

const stateSchema = z.object({
  /** The deployment that should run; absent after a removal. */
  desired: deploymentSchema.optional(),
  /** Digest of the previous release, which is kept on disk for a rollback. */
  previous: digestSchema.optional(),
  /** Instances by role. Those of another deployment than the desired one will be stopped. */
  instances: z.record(z.string(), instanceRecordSchema),
  /** Old instances that are finishing their requests while a successor of the same name already runs. */
  leaving: z.record(z.string(), instanceRecordSchema).optional(),
});
export type ApplicationState = z.output<typeof stateSchema>;

/** @returns undefined if there is no file. Throws if it is not valid. */
export async function readState(file: string): Promise<ApplicationState | undefined> {
  const text = await readFile(file, 'utf8').catch(ignoreErrno('ENOENT'));
  if (text === undefined) return undefined;
  return stateSchema.parse(JSON.parse(text));
}

/** Writes one state at a time, so that an old state can't overwrite a newer one. */
export class StateFile {
  readonly #file: string;
  #lastWrite: Promise<unknown> = Promise.resolve();

  constructor(file: string) {
    this.#file = file;
  }

  write(state: ApplicationState): Promise<void> {
    const text = JSON.stringify(state);
    const writing = this.#lastWrite.then(() => this.#write(text));
    this.#lastWrite = writing.catch(() => {});
    return writing;
  }

  async #write(text: string): Promise<void> {
    await mkdir(dirname(this.#file), { recursive: true });
    await replaceFile(this.#file, text);
  }
}
