import { readJson, writeJson } from '../../services/backup/client.ts';
import { type BackupStore, SAVE_STEPS, type SavedPart, type SaveStep } from '../../services/backup/contract.ts';
import { bytesOf, type Parts, partSchemas, summaryOf } from '../../services/backup/core/manifest.ts';
import { partFile, setPrefix } from '../../services/backup/core/sets.ts';
import { withHeartbeats } from '../heartbeats.ts';
import { explainBackup } from './failures.ts';
import { withDeletionsHeld } from './hold-deletions.ts';
import { openSet } from './open-set.ts';
import type { BackupServices } from './services.ts';

interface SaveRequest {
  to: string;
  set: string;
  step: SaveStep;
  /** Whether the chunks of files will be copied afterwards. */
  files: boolean;
}

type SavedParts = { [Part in keyof Parts]?: SavedPart };

/** Saves the parts (Temporal, Postgres, Nuwa or configuration) that belong to one step of the backup `set`, in the store `to`. A retry skips them. */
export function createSaveParts(services: BackupServices) {
  return async function saveParts({ to, set, step, files }: SaveRequest): Promise<SavedParts> {
    return await withHeartbeats(async () => {
      try {
        const store = await openSet(services, to, set);
        const recorded = await readParts(store, set, SAVE_STEPS[step]);
        if (recorded) return summaries(recorded);
        const target = { store, prefixOf: (part: keyof Parts) => `${setPrefix(set)}${part}/` };
        const save = (): Promise<Partial<Parts>> => services.backupSources.save[step](target);
        const referencesChunks = step === 'databases' && files;
        if (referencesChunks) await services.flushDatabaseLogs();
        // Suspend the deletion of chunks from before Pangu's tables are read until the chunks that they name are copied. `withClonedDisks` gives the
        // disks of ECS guests point-in-time clones while the tables are read.
        const saved = await (referencesChunks ? withDeletionsHeld(services, set, () => services.withClonedDisks(set, save)) : save());
        for (const [part, each] of Object.entries(saved)) await writeJson(store, partFile(set, part), each);
        return summaries(saved);
      } catch (error) {
        throw explainBackup(error);
      }
    });
  };
}

/** Reads the records of these parts. Undefined if any is missing. */
async function readParts(store: BackupStore, set: string, parts: readonly (keyof Parts)[]): Promise<Partial<Parts> | undefined> {
  const recorded: Record<string, unknown> = {};
  for (const part of parts) recorded[part] = await readJson(store, partFile(set, part), partSchemas[part]);
  return Object.values(recorded).includes(undefined) ? undefined : recorded;
}

function summaries(parts: Partial<Parts>): SavedParts {
  return Object.fromEntries(Object.entries(parts).map(([name, part]) => [name, { bytes: bytesOf(part), summary: summaryOf(part) }]));
}
