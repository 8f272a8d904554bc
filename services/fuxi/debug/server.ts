/** Serves a node's failed calls to those who could compute their input themselves, with a job of the same quota group. */

import { open, readFile } from 'node:fs/promises';
import { hasCode } from '../../base/errors.ts';
import { FileInput, type Storage } from '../../datasets/files/input-files.ts';
import type { Implementation } from '../../kuafu/contract.ts';
import type { Caller } from '../../kuafu/guard-contract.ts';
import { assertMay, implement } from '../../kuafu/server.ts';
import { FuxiError } from '../contract.ts';
import { type FailedCall, failedCallsService, type InputRight } from '../debug-contract.ts';
import { quotaResource } from '../master-contract.ts';
import { storageFailure } from '../runner/failures.ts';
import { inputVersionsOf, locationsOf, planFilesOf, type ReadStored } from './call-files.ts';
import type { CallStore } from './call-store.ts';

interface ByteRange {
  offset: number;
  length: number;
}

export function serveFailedCalls(store: CallStore, storage: Storage, sharedDirectories: readonly string[]): Implementation {
  const input = new FileInput(storage, sharedDirectories, { kind: 'file' });
  /** A session reads many blocks, and its lists may be long. */
  let last: { key: string; versions: Map<string, string> } | undefined;

  const readerOf =
    ({ request }: FailedCall): ReadStored =>
    async (stored) =>
      typeof stored === 'string' ? JSON.parse(await readFile(store.copyOf(request.job.runId, stored), 'utf8')) : stored;

  async function authorize(caller: Caller, call: FailedCall): Promise<void> {
    const { job, inputRights } = call.request;
    assertMay(caller, 'run', quotaResource(job.quotaGroup!, storage.pangu.cluster));
    for (const { operation, resources } of await readerOf(call)<InputRight[]>(inputRights!)) {
      const resource = resources.find((each) => caller.refusal(operation, each) === undefined) ?? resources[0]!;
      assertMay(caller, operation, resource, 'the input of the call comes from there');
    }
  }

  return implement(failedCallsService, {
    async find({ runId, task, instance }, { caller }) {
      const call = await (instance === undefined ? store.newest(runId, task) : store.read({ runId, task, instance }));
      if (call) await authorize(caller, call);
      return { call };
    },
    async read({ runId, task, instance, path, ...range }, { caller }) {
      const call = await store.read({ runId, task, instance });
      if (!call) throw new FuxiError('InputNotFound', 'the node has no record of the call');
      await authorize(caller, call);
      if (planFilesOf(call).includes(path)) return { body: {}, attachment: await readLocal(store.copyOf(runId, path), range) };
      const key = JSON.stringify([runId, task, instance]);
      if (last?.key !== key) last = { key, versions: await inputVersionsOf(call, readerOf(call)) };
      const version = last.versions.get(path);
      if (version === undefined) throw new FuxiError('InputNotFound', `${path} is not an input of the call`);
      return { body: {}, attachment: await readInput(input, locationsOf(path, call.request.job), version, range) };
    },
  });
}

async function readLocal(path: string, { offset, length }: ByteRange): Promise<Buffer> {
  await using file = await open(path);
  const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, offset);
  return buffer.subarray(0, bytesRead);
}

async function readInput(input: FileInput, locations: string[], version: string, { offset, length }: ByteRange): Promise<Buffer> {
  for (const path of locations) {
    try {
      const parts: Uint8Array[] = [];
      for await (const { block, start, end } of input.pieces({ files: [path], versions: [version], instances: [[[0, offset, length]]] }, 0))
        parts.push(block.subarray(start, end));
      return Buffer.concat(parts);
    } catch (error) {
      if (!hasCode(error, 'InputNotFound', 'InputCorrupt')) throw storageFailure(error, `read ${path}`);
    }
  }
  throw new FuxiError(
    'InputNotFound',
    locations.length > 1
      ? 'the output of an earlier task is no longer kept, or a retry has taken it over'
      : `${locations[0]} was changed or removed since the call`,
  );
}
