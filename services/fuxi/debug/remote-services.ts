/** The services of a runner on the user's computer. They read the files of one failed call through its node, and can't write to the cluster. */

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { InvariantError } from '../../base/assert.ts';
import { hasCode } from '../../base/errors.ts';
import { DatasetError } from '../../datasets/contract.ts';
import { FileInput, type Storage } from '../../datasets/files/input-files.ts';
import type { ServiceClient } from '../../kuafu/contract.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { type FailedCall, type failedCallsService, READ_BYTES_MAX } from '../debug-contract.ts';
import { RunnerHistory } from '../runner/module/history.ts';
import type { RunnerServices } from '../runner/runner-services.ts';

const noEngine = (): Promise<never> => Promise.reject(new InvariantError('the call of a function needs no engine of SQL tables'));

/** @param directory takes the place of the container's */
export function remoteServices(
  node: ServiceClient<typeof failedCallsService>,
  { request: { job, task, container }, instance }: FailedCall,
  directory: string,
): RunnerServices {
  async function read(path: string, offset: number, length: number): Promise<Buffer> {
    const { attachment } = await node.read({ runId: job.runId, task, instance, path, offset, length }).catch((error) => {
      throw hasCode(error, 'InputNotFound') ? new DatasetError('InputNotFound', error.reason) : error;
    });
    return Buffer.from(attachment);
  }

  async function readFile(path: string): Promise<Buffer> {
    const parts: Buffer[] = [];
    do parts.push(await read(path, parts.length * READ_BYTES_MAX, READ_BYTES_MAX));
    while (parts.at(-1)!.length === READ_BYTES_MAX);
    return Buffer.concat(parts);
  }

  // Inputs are read with `open`, so Pangu is asked only for plan files.
  const pangu = { readFile } as PanguClient;
  const open: Storage['open'] = (path) => ({ read: (offset, length) => read(path, offset, length), close: async () => {} });
  const [workDirectory, tmpDirectory] = [join(directory, 'work'), join(directory, 'tmp')];
  for (const each of [workDirectory, tmpDirectory]) mkdirSync(each);
  return {
    engine: { loadTableWork: noEngine, loadCopyWriter: noEngine, loadRelationWriter: noEngine, loadArchiveFinder: noEngine },
    node: container.node,
    history: new RunnerHistory(),
    workDirectory,
    tmpDirectory,
    scratchDirectory: tmpDirectory,
    directories: { package: workDirectory, programs: [], fetched: tmpDirectory },
    sharedDirectories: [],
    pangu: async () => pangu,
    fileInput: async (format) => new FileInput({ pangu, open } as Storage, [], format),
  };
}
