/**
 * Reads the shuffle outputs of all upstream ("source") instances, several at a time. Failed reads are retried for a few seconds, because a restarting
 * chunk server is back by then. All outputs share one deadline, which starts with the first failed read. A stuck read does not block the others, so
 * all lost outputs are found, not just the first one.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { hasCode, messageOf } from '../../../base/errors.ts';
import { FuxiError } from '../../contract.ts';
import { storageFailure } from '../failures.ts';

/** How long a file may be unreadable before it counts as lost. Longer than a chunk server's restart, shorter than rerunning the source. */
const LOST_AFTER_MS = 6_000;
const RETRY_MS = 250;
const FETCHES_AT_ONCE = 8;
/** Reading the end of a file usually takes milliseconds. After this long its server is probably down, and the next fetch starts. */
const STUCK_MS = 1_000;

export interface Source {
  task: string;
  instance: number;
  path: string;
}

/**
 * Calls `read` for each source, and retries transient failures. `read` calls `answered` when the file's server has answered. Errors: ShuffleLost,
 * with all outputs that can't be read any more.
 */
export async function readSources<S extends Source, T>(
  sources: readonly S[],
  read: (source: S, answered: () => void) => Promise<T>,
): Promise<T[]> {
  const results = new Array<T>(sources.length);
  const lost: { source: Source; why: string }[] = [];
  let deadlineMs = Number.POSITIVE_INFINITY;
  const answered = new Set<number>();
  let failed = false;

  const readOne = async (source: S, index: number): Promise<void> => {
    while (!failed) {
      const startedMs = performance.now();
      try {
        results[index] = await read(source, () => answered.add(index));
        return;
      } catch (error) {
        // A missing or damaged file will not recover, but an unreachable server may.
        const isPermanent = hasCode(error, 'ENOENT', 'InputCorrupt');
        if (!isPermanent && error instanceof FuxiError) throw error;
        deadlineMs = Math.min(deadlineMs, startedMs + LOST_AFTER_MS);
        if (isPermanent || performance.now() > deadlineMs) {
          if (!isPermanent && !hasCode(error, 'EIO')) throw storageFailure(error, `read ${source.path}`);
          lost.push({ source, why: messageOf(error) });
          return;
        }
        await delay(RETRY_MS);
      }
    }
  };
  try {
    await inParallelUnlessStuck(sources, readOne, (index) => !answered.has(index));
  } catch (error) {
    failed = true;
    throw error;
  }
  if (lost.length > 0) throw shuffleLost(lost);
  return results;
}

/** Works on several items at a time. An item that is `stuck` after a while stops counting towards the limit, and continues in the background. */
async function inParallelUnlessStuck<T>(
  items: readonly T[],
  work: (item: T, index: number) => Promise<void>,
  stuck: (index: number) => boolean,
): Promise<void> {
  const background: Promise<void>[] = [];
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < items.length) {
      const index = next++;
      const working = work(items[index]!, index);
      const timer = new AbortController();
      const late = delay(STUCK_MS, 'late', { signal: timer.signal }).catch(() => undefined);
      const first = await Promise.race([working, late]).finally(() => timer.abort());
      if (first !== 'late') continue;
      if (!stuck(index)) {
        await working;
        continue;
      }
      working.catch(() => {}); // errors are handled by the last await
      background.push(working);
    }
  };
  await Promise.all(Array.from({ length: Math.min(FETCHES_AT_ONCE, items.length) }, worker));
  await Promise.all(background);
}

function shuffleLost(lost: { source: Source; why: string }[]): FuxiError {
  const { task } = lost[0]!.source;
  const instances = lost.filter(({ source }) => source.task === task).map(({ source }) => source.instance);
  instances.sort((a, b) => a - b);
  const which =
    instances.length === 1 ? `output of ${task} ${instances[0]} is` : `outputs of ${task} ${instances.slice(0, 20).join(', ')} are`;
  return new FuxiError('ShuffleLost', `the ${which} lost: ${lost[0]!.why}`, { details: { task, instances } });
}
