import { posix } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { type FileStat, type PanguClient, PanguError, type WriteOptions } from '../../../../services/pangu/contract.ts';
import { isWithin, parsePath } from '../../../../services/pangu/core/path.ts';
import { byteCounter } from '../../../terminal/stdio.ts';
import { childPath, childrenOf, closedFile, expandGlob, statIfExists } from '../pangu-paths.ts';
import { type CopyOptions, type CopyResult, copyAll, prepareTargets } from './copy-all.ts';
import { panguFingerprint, statFingerprint } from './fingerprints.ts';
import { emptyPlan, type Plan } from './plan.ts';

/**
 * `feitian fs cp`: copies within Pangu, through this host, and keeps chunk size and replica count. `into`: the destination is a directory. The
 * `journal` records the progress, so that an interrupted copy can resume; it also keeps that copy's `into`.
 */
export async function copyWithin(
  pangu: PanguClient,
  sources: readonly string[],
  destination: string,
  copyOptions: CopyOptions & { recursive?: boolean | undefined },
): Promise<CopyResult> {
  const found = (await Promise.all(sources.map((source) => expandGlob(pangu, source)))).flat();
  const directory = found.find((file) => file.type === 'directory');
  if (directory && !copyOptions.recursive)
    throw new Error(`EISDIR: ${directory.path} is a directory (add -r to copy it with everything below it)`);
  const into =
    copyOptions.journal.into ??
    (found.length > 1 || destination.endsWith('/') || (await statIfExists(pangu, destination))?.type === 'directory');
  const plan = emptyPlan();
  const stats = new Map<string, FileStat>();
  for (const file of found) {
    const to = into ? childPath(destination, posix.basename(file.path)) : destination;
    if (isInside(to, file.path)) throw new PanguError('EINVAL', `${to} is ${to === file.path ? 'the same' : `inside ${file.path}`}`);
    await planWithin(pangu, file, to, plan, stats);
  }
  await prepareTargets(plan, into, copyOptions.journal, (each) => pangu.mkdir(each, { recursive: true }));
  const fingerprintOf = async (path: string): Promise<string | undefined> => {
    const existing = await closedFile(pangu, path);
    return existing && statFingerprint(existing);
  };
  return copyAll(
    'cp',
    plan,
    {
      sourceFingerprint: ({ from }) => fingerprintOf(from),
      targetFingerprint: ({ to }) => fingerprintOf(to),
      isSame: async ({ from, to, bytes }) =>
        (await statIfExists(pangu, to))?.size === bytes && (await panguFingerprint(pangu, from)) === (await panguFingerprint(pangu, to)),
      copy: async ({ from, to }, onBytes) => {
        let bytes = 0;
        const count = byteCounter((length) => {
          bytes += length;
          onBytes(length);
        });
        const { chunkBytes, replicas } = stats.get(from)!;
        const target: WriteOptions = { chunkBytes, replicas, parents: true };
        await pipeline(pangu.createReadStream(from), count, pangu.createWriteStream(to, target), { signal: copyOptions.signal });
        return { bytes, source: statFingerprint(stats.get(from)!), target: (await fingerprintOf(to)) ?? '' };
      },
    },
    copyOptions,
  );
}

async function planWithin(pangu: PanguClient, file: FileStat, to: string, plan: Plan, stats: Map<string, FileStat>): Promise<void> {
  if (file.type === 'file') {
    plan.files.push({ from: file.path, to, bytes: file.size });
    stats.set(file.path, file);
    return;
  }
  plan.directories.push(to);
  for await (const entry of childrenOf(pangu, file.path))
    await planWithin(pangu, entry, childPath(to, posix.basename(entry.path)), plan, stats);
}

const isInside = (inner: string, outer: string): boolean => isWithin(parsePath(inner).names, parsePath(outer).names);
