/**
 * Data on disks can decay unnoticed, until the other replicas are lost too. So each chunk server continuously reads all its chunks, slowly enough
 * that readers do not notice, and reports damaged ones. A master verifies the damage and replaces the replica from a good one. A round goes through
 * the chunks by id; the first starts at a random position, so that a server that restarts often does not always check the same ones. Each file is
 * reopened first, to recheck its header. The last chunk of an idle log stays open, so open chunks are read too, up to their current length; one with
 * fewer valid bytes than were recorded (`cut`) is damaged. Chunks of random-access files (the store `random`) are never sealed, and come last.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { hasCode, messageOf } from '../../../base/errors.ts';
import type { Logger } from '../../../base/log.ts';
import { createMetrics } from '../../../base/metrics.ts';
import { recycleAttachment } from '../../../kuafu/client.ts';
import { ChunkError } from '../../chunk-contract.ts';
import { BLOCK_BYTES } from '../../contract.ts';
import { RateLimiter } from '../../core/pace.ts';
import { PANGU_SCRUB_METRICS } from '../../metrics.ts';
import type { ChunkStore } from '../chunk-store.ts';
import type { RandomStore } from '../random/random-store.ts';

export interface ScrubOptions {
  /** Read rate; at the default, 4 TiB take twelve days. @default 4 MiB */
  bytesPerSecond?: number;
  /** Delay before the first chunk, and between rounds. @default 60_000 */
  pauseMs?: number;
}

const MIB = 1024 * 1024;
/** Size of one read, which limits how long another reader may have to wait. */
const STEP_BYTES = 8 * BLOCK_BYTES;
const PAGE_SIZE = 1_000;
const metrics = createMetrics(PANGU_SCRUB_METRICS);

export interface Scrub {
  stop(): Promise<void>;
}

export function startScrub(options: {
  store: ChunkStore;
  random: Pick<RandomStore, 'list' | 'verify'>;
  /** Reports a damaged chunk to the masters. A failed report is repeated the next time the chunk is scrubbed. */
  report: (bad: { chunk: string; reason: string }) => Promise<void>;
  /** Starting position of the first round, as a fraction of the chunk list in [0, 1). */
  beginAt: number;
  log: Logger;
  scrub?: ScrubOptions;
}): Scrub {
  const { store, random, report, log } = options;
  const { bytesPerSecond = 4 * MIB, pauseMs = 60_000 } = options.scrub ?? {};
  const pace = new RateLimiter(bytesPerSecond);
  const stopping = new AbortController();
  const { signal } = stopping;

  const wait = (ms: number): Promise<void> => delay(ms, undefined, { signal });
  const throttle = async (bytes: number): Promise<void> => {
    metrics.scrubbedBytes.inc(bytes);
    await wait(pace.take(bytes, performance.now()));
  };
  const scrubChunk = (chunk: string): Promise<void> =>
    reportIfDamaged(chunk, async () => {
      await store.useRechecked(chunk, async () => {});
      for (let at = 0, end = Number.POSITIVE_INFINITY; ; ) {
        const read = await store.use(chunk, async (file) => {
          if (!file.sealed && file.completeness === 'cut')
            throw new ChunkError('BadChecksum', `chunk ${chunk} has only ${file.length} valid bytes, but had more before`);
          end = Math.min(end, file.length);
          if (at >= end) return 0;
          const length = Math.min(STEP_BYTES, end - at);
          recycleAttachment((await file.read(at, length)).blocks);
          return length;
        });
        if (read === 0) return;
        at += read;
        await throttle(read);
      }
    });
  const reportIfDamaged = async (chunk: string, readAll: () => Promise<void>): Promise<void> => {
    try {
      await readAll();
    } catch (error) {
      signal.throwIfAborted();
      // The chunk was deleted during the read, or is of a kind that this loop does not know.
      if (!hasCode(error, 'BadChecksum', 'DiskFailed')) return;
      const reason = messageOf(error);
      metrics.scrubBad.inc();
      log.warn({ chunk, reason }, 'scrub.bad');
      await report({ chunk, reason }).catch((failed) => log.warn({ chunk, error: messageOf(failed) }, 'scrub.report.failed'));
    }
  };
  const round = async (from: string, until: string | undefined): Promise<void> => {
    for (let after = from, more = true; more; ) {
      const page = await store.list(after, PAGE_SIZE);
      for (const chunk of page.chunks) {
        if (until !== undefined && chunk > until) return;
        signal.throwIfAborted();
        await scrubChunk(chunk);
      }
      more = page.more && page.chunks.length > 0;
      after = page.chunks.at(-1) ?? after;
    }
  };
  const run = async (): Promise<void> => {
    let first = true;
    while (!signal.aborted) {
      try {
        await wait(pauseMs);
        const begin = first ? await cursorAt(store, options.beginAt) : '';
        first = false;
        await round(begin, undefined);
        if (begin !== '') await round('', begin);
        for (const chunk of await random.list()) {
          signal.throwIfAborted();
          await reportIfDamaged(chunk, () => random.verify(chunk, throttle));
        }
      } catch (error) {
        if (signal.aborted) return;
        log.warn({ error: messageOf(error) }, 'scrub.failed');
      }
    }
  };
  const running = run();
  return {
    stop: () => {
      stopping.abort();
      return running;
    },
  };
}

/** Returns a list cursor that skips about this fraction of the chunks. */
async function cursorAt(store: ChunkStore, share: number): Promise<string> {
  const { chunks, more } = await store.list('', PAGE_SIZE);
  // Ids are evenly distributed, so in a long list the first characters determine the position.
  if (more) return `c-${'0123456789abcdefghjkmnpqrstvwxyz'[Math.floor(share * 32)]}`;
  return chunks[Math.floor(share * chunks.length) - 1] ?? '';
}
