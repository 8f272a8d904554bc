/** Writes a share of a table's new files, in a container of Fuxi. */

import { createWriteStream } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { quoted } from '../../base/sql-quote.ts';
import { DatasetError } from '../../datasets/contract.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { SqlError } from '../contract.ts';
import { rewriteFile, type WrittenFiles } from '../engine/changes/rewrite-file.ts';
import { sqlErrorOf } from '../engine/errors.ts';
import type { Workspace } from '../loads/plan-load.ts';
import { stageFiles, uploadFiles } from '../loads/stage-files.ts';
import { removeKeys } from './remove-keys.ts';
import type { Files, TableWork } from './table-work.ts';

/** @param to the attempt's own directory in Pangu. Errors: DatasetError, PanguError. */
export async function doTableWork(
  pangu: PanguClient,
  workspace: Workspace,
  work: TableWork,
  files: Files,
  to: string,
): Promise<WrittenFiles> {
  // A container is stopped by killing it.
  const { signal } = new AbortController();
  try {
    if (work.kind === 'merge') return await removeKeys(pangu, workspace, work, files, to, signal);
    if (work.kind === 'load')
      return {
        add: await stageFiles(pangu, workspace, { rows: { files, columns: work.columns }, plan: work.plan, to }, signal),
        returned: [],
      };
    const done: WrittenFiles = { add: [], returned: [] };
    const local = join(workspace.directory, 'changes.parquet');
    for (let i = 0; i < files.length; i += 2) {
      await pipeline(pangu.createReadStream(files[i + 1]!.path), createWriteStream(local));
      const source = { path: files[i]!.path, changes: `read_parquet(${quoted(local)}, hive_partitioning = false)` };
      const { add, returned } = await rewriteFile(
        pangu,
        workspace,
        work,
        source,
        (written) => uploadFiles(pangu, written, to, signal),
        signal,
      );
      done.add.push(...add);
      done.returned.push(...returned);
    }
    return done;
  } catch (cause) {
    const error = cause instanceof DatasetError ? cause : sqlErrorOf(cause);
    if (!(error instanceof SqlError)) throw error;
    const isOutOfMemory = error.code === 'TooLarge';
    throw new DatasetError(isOutOfMemory ? 'ProgramFailed' : 'InvalidJob', error.reason, { cause, details: { isOutOfMemory } });
  }
}
