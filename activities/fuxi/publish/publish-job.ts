import { Context } from '@temporalio/activity';
import { hasCode, reasonOf } from '../../../services/base/errors.ts';
import { isPartName } from '../../../services/base/part-names.ts';
import { isOssPath, parseObjectPath } from '../../../services/datasets/core/object-path.ts';
import { attemptPath, partName, taskDirectory } from '../../../services/fuxi/contract.ts';
import type { TaskPublication } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { KeptFiles } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { winningAttempt } from '../../../services/fuxi/core/task-master/winners.ts';
import type { LoadedTable } from '../../../services/fuxi/tables-contract.ts';
import type { PrefixPublication } from '../../../services/oss/files-contract.ts';
import type { PanguClient, Publication } from '../../../services/pangu/contract.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { participantCode, refuse } from '../failures.ts';
import { reusedFiles } from '../inputs/output-files.ts';
import { treeFiles } from '../inputs/tree-files.ts';
import { readStored } from '../plan/store-plan.ts';
import { keptObjectsVersion } from '../reuse/kept-objects.ts';
import type { FuxiServices } from '../services.ts';
import { type ComparedPublication, type JobLineage, lineageChange } from './lineage-change.ts';
import { asLoadFailure } from './load-table.ts';
import { cursorChanges, type FinishedCursor } from './move-cursors.ts';

export interface PublishRequest {
  runId: string;
  publications: TaskPublication[];
  tables?: LoadedTable[];
  cursors?: FinishedCursor[];
  /** Absent if the workflow is of an older version. */
  lineage?: JobLineage;
}

/**
 * The activity that makes a job's output visible: its directories, objects, SQL tables and lineage, in one transaction of a Pangu master. The files of
 * each instance's winning attempt move to their destination. After a failure, they are where they were. Idempotent. Failures: OutputExists,
 * StorageFailed, InvalidJob (rows no longer fit their table), OutputChanged, Conflict.
 */
export function createPublishJob({ pangu, ossFiles, sqlTables }: Pick<FuxiServices, 'pangu' | 'ossFiles' | 'sqlTables'>) {
  async function publish({ runId, publications, tables = [], cursors, lineage }: PublishRequest): Promise<void> {
    const compared = await Promise.all(publications.map((publication) => markKeptObjects({ pangu, ossFiles }, publication)));
    const changed = compared.filter(({ keptVersion }) => keptVersion === undefined);
    const all = await Promise.all(changed.map((publication) => withFiles(pangu, runId, publication)));
    const directories = all.filter(({ directory }) => !isOssPath(directory));
    const objects = all.filter(({ directory }) => isOssPath(directory)).map((publication) => asObjects(runId, publication));
    if (publications.length + tables.length + (lineage?.loads.length ?? 0) + (cursors?.length ?? 0) === 0) return;
    for (;;) {
      const { change, destinations } = await sqlTables.change(tables);
      const recorded = lineage && (await lineageChange(pangu, lineage, compared, destinations));
      const changes = {
        ...(objects.length > 0 && { objects }),
        ...(tables.length > 0 && { tables: change }),
        ...(recorded && { lineage: recorded }),
        ...(cursors && { cursors: await cursorChanges({ pangu, sqlTables }, runId, cursors, lineage?.tasks) }),
      };
      try {
        return await pangu.publish(runId, directories, changes);
      } catch (error) {
        if (participantCode(error) !== 'Conflict') throw error;
      }
      // Somebody else has created or altered a table since it was loaded.
      await sqlTables.reload(tables, Context.current().cancellationSignal);
    }
  }

  return function publishJob(request: PublishRequest): Promise<void> {
    return withHeartbeats(() => publish(request)).catch((error) => {
      if (hasCode(error, 'EEXIST') || participantCode(error) === 'ObjectExists')
        throw refuse('OutputExists', `a destination appeared while the job ran: ${reasonOf(error)}`, { cause: error });
      if (hasCode(error, 'ESTALE')) throw refuse('KeptOutputLost', `publishing: ${reasonOf(error)}`, { cause: error });
      if (participantCode(error) === 'OutputChanged' || participantCode(error) === 'TransactionConflict')
        throw refuse('OutputChanged', reasonOf(error), { cause: error });
      if (participantCode(error) === 'ReadChanged') throw refuse('Conflict', reasonOf(error), { details: [{ mayRestart: true }] });
      if (participantCode(error) === 'EarlierReadChanged')
        throw refuse(
          'Conflict',
          `${reasonOf(error)}, so this step has published nothing. A new run of the pipeline reads it again, and repeats all steps`,
        );
      if (participantCode(error) === 'InvalidTarget') throw refuse('InvalidJob', reasonOf(error), { cause: error });
      if (participantCode(error) !== undefined) throw refuse('StorageFailed', `publishing: ${reasonOf(error)}`, { cause: error });
      throw asLoadFailure(error, 'publishing');
    });
  };
}

/** An instance whose winning attempt has the number 0 has no file. A skipped instance has a kept file, and publishing fails if that has changed. */
export async function withFiles(pangu: PanguClient, runId: string, publication: TaskPublication): Promise<Required<Publication>> {
  const { task, directory, overwrite, useTrash, ending = '', winners } = publication;
  if (publication.isTree) {
    const files = (await treeFiles(pangu, runId, publication)).map(({ path, name, content }) => ({ from: path, name, version: content }));
    return { directory, overwrite, useTrash: true, ending, files, isTree: true };
  }
  const reused = await reusedFiles(pangu, runId, { ...publication, position: 0 });
  const files = Array.from({ length: winners.instances }, (_, instance): Publication['files'] => {
    const [name, attempt, kept] = [`${partName(instance)}${ending}`, winningAttempt(winners, instance), reused.get(instance)];
    if (kept) return [{ from: kept.path, name, version: kept.version }];
    return attempt === 0 ? [] : [{ from: attemptPath(taskDirectory(runId, task), instance, attempt), name }];
  });
  return { directory, overwrite, useTrash: useTrash ?? false, ending, files: files.flat(), isTree: false };
}

function asObjects(runId: string, { directory, overwrite, ending, files }: Required<Publication>): PrefixPublication {
  const { bucket, key } = parseObjectPath(directory);
  return {
    id: `${runId} ${directory}`,
    bucket,
    prefix: `${key}/`,
    overwrite,
    ending,
    files: files.map(({ from, name }) => ({ from, name })),
  };
}

type Listers = Pick<FuxiServices, 'pangu' | 'ossFiles'>;

/** Checks in advance what publishing checks for `overwrite: 'parts'`. A missing destination passes. Failures: OutputExists, StorageFailed (no bucket). */
export async function assertHoldsOnlyParts(services: Listers, directory: string, ending?: string): Promise<void> {
  const advice = 'remove it, or set "overwrite": true';
  try {
    for await (const name of namesIn(services, directory))
      if (!isPartName(name, ending))
        throw refuse('OutputExists', `${directory} has ${name}, which is not the output of this job; ${advice}`);
  } catch (error) {
    if (hasCode(error, 'ENOTDIR')) throw refuse('OutputExists', `${directory} is a file, or below one; choose another destination`);
    if (hasCode(error, 'NoSuchBucket'))
      throw refuse('StorageFailed', `${directory} is in no bucket; make it with: feitian oss mb ${parseObjectPath(directory).bucket}`);
    if (!hasCode(error, 'ENOENT')) throw error;
  }
}

/** The names in a directory or below a prefix. Those of directories end with a slash. */
async function* namesIn({ pangu, ossFiles }: Listers, directory: string): AsyncGenerator<string> {
  if (!isOssPath(directory)) {
    for await (const { path, type } of pangu.readdir(directory))
      yield `${path.slice(path.lastIndexOf('/') + 1)}${type === 'file' ? '' : '/'}`;
    return;
  }
  const { bucket, key } = parseObjectPath(directory);
  let after: string | undefined;
  do {
    const page = await ossFiles.list({ bucket, prefix: `${key}/`, ...(after === undefined ? {} : { after }) });
    for (const object of page.objects) yield object.key.slice(key.length + 1);
    after = page.next;
  } while (after !== undefined);
}

/** The objects of a skipped task are not published again if they are still in their bucket. They get a `keptVersion`. */
export async function markKeptObjects({ pangu, ossFiles }: Listers, publication: TaskPublication): Promise<ComparedPublication> {
  const { directory, reused, ending = '' } = publication;
  if (!reused || !isOssPath(directory)) return publication;
  return { ...publication, keptVersion: await keptObjectsVersion(ossFiles, await readStored<KeptFiles>(pangu, reused), ending) };
}
