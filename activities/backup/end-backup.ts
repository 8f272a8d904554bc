import { ApplicationFailure } from '@temporalio/activity';
import { finishSet, readBegun, readJson, readManifest, removeOldSets } from '../../services/backup/client.ts';
import { type BackupStore, SAVE_STEPS } from '../../services/backup/contract.ts';
import {
  chunkStepRecordSchema,
  type FilesPart,
  FORMAT,
  type Manifest,
  manifestSchema,
  partSchemas,
  type StoredFile,
} from '../../services/backup/core/manifest.ts';
import { isChunkStepFile, partFile, setPrefix } from '../../services/backup/core/sets.ts';
import { withHeartbeats } from '../heartbeats.ts';
import { explainBackup } from './failures.ts';
import { openSet } from './open-set.ts';
import type { BackupServices } from './services.ts';

interface EndRequest {
  to: string;
  set: string;
  /** Whether the chunks of Pangu's files were copied. */
  files: boolean;
  keep?: number | undefined;
}

/** Last step of a backup: writes the manifest, which completes the backup set (`set` is its id), then removes the oldest sets beyond `keep`. */
export function createEndBackup(services: BackupServices) {
  return async function endBackup({ to, set, files, keep }: EndRequest): Promise<{ removed: string[] }> {
    return await withHeartbeats(async (beat) => {
      try {
        const store = await openSet(services, to, set);
        if (!(await readManifest(store, set))) {
          const parts: Record<string, unknown> = { files: files ? await copiedFiles(store, set) : { leftOut: 'not wanted' } };
          for (const part of Object.values(SAVE_STEPS).flat()) parts[part] = await readJson(store, partFile(set, part), partSchemas[part]);
          const begun = await readBegun(store, set);
          const { cluster } = services.backupSources;
          const manifest = { format: FORMAT, set, cluster, begunAt: begun?.begunAt, endedAt: new Date().toISOString(), parts };
          await finishSet(store, asManifest(manifest));
        }
        return { removed: keep === undefined ? [] : await removeOldSets(store, keep, beat.check) };
      } catch (error) {
        throw explainBackup(error);
      }
    });
  };
}

/** Sums up the records that the chunk-copying steps wrote. */
async function copiedFiles(store: BackupStore, set: string): Promise<FilesPart> {
  const all = { indexes: [] as StoredFile[], chunks: 0, bytes: 0, missing: 0 };
  const names: string[] = [];
  for await (const { name } of store.list(`${setPrefix(set)}parts/`)) if (isChunkStepFile(name)) names.push(name);
  for (const name of names.sort()) {
    const { index, chunks, bytes, missing } = (await readJson(store, name, chunkStepRecordSchema))!;
    all.indexes.push(index);
    all.chunks += chunks;
    all.bytes += bytes;
    all.missing += missing;
  }
  return all;
}

/** Validates the manifest. Each part of the backup (Postgres, Nuwa, …) got a record when it was saved, so a missing one has been deleted. */
function asManifest(value: unknown): Manifest {
  const parsed = manifestSchema.safeParse(value);
  if (parsed.success) return parsed.data;
  const missing = parsed.error.issues.map(({ path }) => path.join('.')).join(', ');
  throw ApplicationFailure.create({
    nonRetryable: true,
    type: 'NotStored',
    message: `parts of the backup set were deleted while it was written: ${missing}`,
  });
}
