import { Context } from '@temporalio/activity';
import { readJson, readLines, storeLines, writeJson } from '../../services/backup/client.ts';
import type { ChunksStep } from '../../services/backup/contract.ts';
import { type ChunkStepRecord, partSchemas } from '../../services/backup/core/manifest.ts';
import { chunkStepPart, partFile, setPrefix } from '../../services/backup/core/sets.ts';
import { type ChunkToSave, type StoredChunk, saveChunks as save } from '../../services/pangu/client.ts';
import { runStep } from '../pangu/run-step.ts';
import { explainBackup } from './failures.ts';
import { HOLD_MS, holderOf } from './hold-deletions.ts';
import { openSet } from './open-set.ts';
import type { BackupServices } from './services.ts';

export interface ChunksRequest {
  to: string;
  set: string;
  /** Where this step starts: an index in the list of chunks that the backup's Pangu tables reference. */
  position: number;
  stepMs: number;
  bytesPerSecond?: number | undefined;
}

/**
 * One step of copying to the store `to` the Pangu chunks that backup `set` references, except those that an earlier backup stored. The step's record
 * is stored under its start position, so a retry replaces it. The next step resumes chunks that a cancellation left partly copied.
 */
export function createSaveChunks(services: BackupServices) {
  return async function saveChunks({ to, set, position, stepMs, bytesPerSecond }: ChunksRequest): Promise<ChunksStep> {
    const { cancellationSignal } = Context.current();
    return await runStep({ stepMs, bytesPerSecond: Number.POSITIVE_INFINITY }, async (step) => {
      try {
        const store = await openSet(services, to, set);
        const { chunks: list } = (await readJson(store, partFile(set, 'postgres'), partSchemas.postgres))!;
        await services.panguMaster.holdDeletions({ holder: holderOf(set), forMs: HOLD_MS });

        /** Results by index in the list, because chunks finish in any order. */
        const done = new Map<number, StoredChunk | { reason: string }>();
        const indexOfChunk = new Map<string, number>();
        let next = position;
        async function* wanted(): AsyncIterable<ChunkToSave> {
          let listIndex = 0;
          for await (const chunk of readLines<ChunkToSave>(store, list.file)) {
            if (listIndex++ < position) continue;
            if (!step.canContinue()) return;
            indexOfChunk.set(chunk.chunk, next++);
            yield chunk;
          }
        }
        let written = 0;
        const { kuafu, backupSources } = services;
        const rateLimit = bytesPerSecond === undefined ? {} : { bytesPerSecond };
        const options = { kuafu, cluster: backupSources.cluster, chunks: wanted(), store, signal: cancellationSignal, ...rateLimit };
        try {
          for await (const saved of save(options)) {
            const chunk = saved.outcome === 'failed' ? saved.chunk : saved.stored.chunk;
            done.set(indexOfChunk.get(chunk)!, saved.outcome === 'failed' ? { reason: saved.reason } : saved.stored);
            if (saved.outcome === 'copied') written += saved.stored.length;
            step.countCopied(saved.outcome === 'copied' ? saved.stored.length : 0);
          }
        } catch (error) {
          if (!cancellationSignal.aborted) throw error;
        }

        let end = position;
        while (done.has(end)) end++;
        const finished = Array.from({ length: end - position }, (_, i) => done.get(position + i)!);
        const stored = finished.filter((each): each is StoredChunk => 'object' in each);
        const lost = finished.flatMap((each) => ('object' in each ? [] : [each.reason]));
        const recordName = chunkStepPart(position);
        const index = await storeLines(store, `${setPrefix(set)}files/${recordName}.jsonl.gz`, stored);
        const bytes = stored.reduce((sum, { length }) => sum + length, 0);
        await writeJson(store, partFile(set, recordName), {
          index,
          chunks: stored.length,
          bytes,
          missing: lost.length,
        } satisfies ChunkStepRecord);
        return {
          position: end,
          chunks: stored.length,
          bytes: written,
          missing: lost.length,
          ...(lost[0] === undefined ? {} : { reason: lost[0] }),
          chunksLeft: list.count - end,
          done: end === list.count,
        };
      } catch (error) {
        throw explainBackup(error);
      }
    });
  };
}
