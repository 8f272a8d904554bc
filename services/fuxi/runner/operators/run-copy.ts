/**
 * Runs an attempt of the operator `copy`, file by file, in Pangu or a shared directory. Identical existing files are skipped, so an interrupted copy
 * resumes. Input patterns skip hidden files; if the plan notes any (`leftOut`), the attempt fails, because the copy would be incomplete.
 */
import { createHash } from 'node:crypto';
import { digestOf } from '../../../base/digest.ts';
import { NO_BYTES } from '../../../datasets/core/memory.ts';
import { isSharedDirectoryPath } from '../../../datasets/core/shared-path.ts';
import { inputFailure } from '../../../datasets/files/input-failure.ts';
import { withLogLengths } from '../../../datasets/files/log-lengths.ts';
import { readSplits } from '../../../datasets/files/read-splits.ts';
import { SharedFiles } from '../../../datasets/files/shared-files.ts';
import type { FoundFile } from '../../../datasets/files-contract.ts';
import type { PanguClient } from '../../../pangu/contract.ts';
import { attemptPath, type CopyProgram, FuxiError, taskDirectory } from '../../contract.ts';
import { storageFailure } from '../failures.ts';
import type { AttemptAssignment } from '../messages.ts';
import type { PreparedProgram, RunnerServices } from '../runner-services.ts';
import { type CopyTarget, panguTarget, sharedTarget } from './copy-targets.ts';

type Bytes = AsyncIterable<Uint8Array>;

export function prepareCopy({ to, overwrite }: CopyProgram, assignment: AttemptAssignment, services: RunnerServices): PreparedProgram {
  const { input, instance } = assignment;
  return {
    async run(_, output, counts) {
      if (input.kind !== 'files') throw new FuxiError('InvalidJob', '"copy" reads files');
      const pangu = await services.pangu();
      const shared = new SharedFiles(services.sharedDirectories);
      const { files, versions = [], names = [], instances, leftOut } = await readSplits(pangu, input.splits);
      if (leftOut) throw new FuxiError('InvalidJob', `a copy must be complete, but ${leftOut.join('; ')}`);
      const target = await openTarget(to, assignment, services.node, pangu, shared);
      for (const [index] of instances[instance] ?? []) {
        const source = await openSource(files[index]!, versions[index], pangu, shared);
        const before = counts.bytesIn;
        const onRead = (bytes: number): void => void (counts.bytesIn += bytes);
        const isCopied = await copyFile(source, target, `${to}/${names[index]}`, overwrite, onRead);
        counts.recordsIn++;
        counts.bytesIn = before + source.found.size;
        // The task's output only counts bytes and records, so report one record of the file's length.
        if (isCopied) output.record(NO_BYTES, 0, 0, NO_BYTES, 0, source.found.size);
      }
    },
  };
}

async function openTarget(
  to: string,
  { job, task, instance, attempt }: AttemptAssignment,
  node: string,
  pangu: PanguClient,
  shared: SharedFiles,
): Promise<CopyTarget> {
  if (!isSharedDirectoryPath(to)) return panguTarget(pangu, attemptPath(taskDirectory(job.runId, task), instance, attempt), node);
  try {
    return await sharedTarget(shared, to, job.runId, `${task}.${instance}.${attempt}`);
  } catch (error) {
    throw storageFailure(error, `write to ${to}`);
  }
}

interface Source {
  found: FoundFile;
  read(): Bytes;
}

/** `version`: the file's version at planning time, which is checked for files outside Pangu. */
async function openSource(path: string, version = '', pangu: PanguClient, shared: SharedFiles): Promise<Source> {
  try {
    const found = isSharedDirectoryPath(path) ? await shared.stat(path) : (await withLogLengths(pangu, [await pangu.stat(path)]))[0]!;
    return {
      found,
      async *read() {
        try {
          yield* isSharedDirectoryPath(path) ? shared.createReadStream(path, version) : pangu.createReadStream(path);
        } catch (error) {
          throw inputFailure(error, path);
        }
      },
    };
  } catch (error) {
    throw inputFailure(error, path);
  }
}

/** @returns false if an identical file already exists */
async function copyFile(
  { found, read }: Source,
  target: CopyTarget,
  path: string,
  overwrite: boolean,
  onRead: (bytes: number) => void,
): Promise<boolean> {
  try {
    const existing = await target.stat(path);
    if (existing?.type === 'file' && existing.size === found.size) {
      // A copy gets its source's modification time only when it is complete, so an equal time makes the checksum unnecessary.
      if (existing.modifiedAtMs === found.modifiedAtMs || (await digestOf(read())) === (await digestOf(target.read(existing))))
        return false;
    }
    if (existing && !overwrite)
      throw new FuxiError('OutputExists', `${path} exists, and is not equal to ${found.path}; set "overwrite": true to replace it`);
    const writtenHash = createHash('sha256');
    await target.write(
      observed(read(), (block) => {
        writtenHash.update(block);
        onRead(block.length);
      }),
    );
    if (writtenHash.digest('hex') !== (await digestOf(target.readPart())))
      throw new FuxiError('StorageFailed', `the copy of ${found.path} had other bytes when it was read again`);
    await target.publish(path, found.modifiedAtMs);
    return true;
  } catch (error) {
    await target.discard().catch(() => {}); // report the first error
    throw storageFailure(error, `copy ${found.path} to ${path}`);
  }
}

async function* observed(bytes: Bytes, see: (block: Uint8Array) => void): Bytes {
  for await (const block of bytes) {
    see(block);
    yield block;
  }
}
