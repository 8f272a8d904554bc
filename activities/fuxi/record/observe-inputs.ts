/** Gives each stored input of a task its version. For lineage, it also lists the version of each file and partition, so a change can be named later. */

import { createHash, type Hash } from 'node:crypto';
import { textsOf } from '../../../services/datasets/core/query-texts.ts';
import { jobDirectory } from '../../../services/fuxi/contract.ts';
import { fileSourcesOf } from '../../../services/fuxi/core/document/inputs.ts';
import type { SqlTableSource, TableSource, Task } from '../../../services/fuxi/core/document/job.ts';
import { encodeSource } from '../../../services/fuxi/core/document/source-encoding.ts';
import { isUploadedTable } from '../../../services/fuxi/core/document/uploaded-table.ts';
import type { PlannedTask } from '../../../services/fuxi/core/plan/planned-job.ts';
import { eitherVersion } from '../../../services/fuxi/core/record/compare.ts';
import type { Dependency, DependencyKey, Versions } from '../../../services/fuxi/core/record/dependency.ts';
import { keyOf } from '../../../services/fuxi/core/record/dependency.ts';
import { VERSION_LISTS_DIRECTORY } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import type { InputVersions } from '../../../services/fuxi/inputs-contract.ts';
import type { StoredRows } from '../../../services/fuxi/tables-contract.ts';
import { replacesAll } from '../../../services/fuxi/tables-contract.ts';
import { definitionVersionList, hashFileList, tableVersionList } from '../../../services/lineage/client.ts';
import { withoutCluster } from '../../../services/lineage/core/locations.ts';
import { jobTableName } from '../../../services/odps/core/table-name.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import type { PlannedFile } from '../inputs/find-input.ts';
import type { TableFiles } from '../inputs/find-tables.ts';
import { loadsInto } from '../inputs/loads-into.ts';
import { storeIfLarge } from '../plan/store-plan.ts';

export interface ObservedInputs {
  versions: Versions;
  /** The inputs that have a file without a content version, so that an equal version does not prove equal bytes. */
  unversioned: Dependency[];
  reads: InputVersions[];
}

export type FileIdentity = Pick<PlannedFile, 'path' | 'storedAt' | 'pattern' | 'size' | 'version' | 'contentVersion' | 'changedAtMs'>;

/** In base64 characters: 96 bits make a collision negligible and keep the plan small. */
const VERSION_LENGTH = 16;

/** The order of the calls is a part of the stored hashes. */
export class InputObserver {
  readonly #task: Task;
  readonly #hashes = new Map<DependencyKey, { ofPaths: Hash; ofRows: Hash }>();
  readonly #unversioned = new Set<string>();
  readonly #filesByPattern: Map<string, { files: Map<string, string | null>; withHidden?: true }>;
  readonly #catalogueReads: InputVersions[] = [];

  constructor(task: Task) {
    this.#task = task;
    this.#filesByPattern = new Map(fileSourcesOf(task).map(({ filePattern }) => [filePattern, { files: new Map() }]));
  }

  /** @param identity what must be equal for an equal version */
  add(key: DependencyKey, identity: unknown[], rowsIdentity = identity): void {
    if (!this.#hashes.has(key)) this.#hashes.set(key, { ofPaths: createHash('sha256'), ofRows: createHash('sha256') });
    const { ofPaths, ofRows } = this.#hashes.get(key)!;
    ofPaths.update(JSON.stringify(identity));
    ofRows.update(JSON.stringify(rowsIdentity));
  }

  addFiles(files: readonly FileIdentity[], { withHidden = false } = {}): void {
    for (const file of files) {
      const { storedAt: path = file.path, pattern, size, version, contentVersion, changedAtMs } = file;
      const identity = contentVersion === undefined ? [path, size, version, changedAtMs] : [path, contentVersion];
      this.add(keyOf('pattern', pattern ?? path), identity);
      if (contentVersion === undefined) this.#unversioned.add(pattern ?? path);
      if (pattern === undefined) continue;
      const listed = this.#filesByPattern.get(pattern)!;
      listed.files.set(path, contentVersion ?? null);
      if (withHidden) listed.withHidden = true;
    }
  }

  /** The files of a SQL table never change, so their paths identify its rows. @param defaults those of its columns */
  addTable(source: SqlTableSource, { files, reading, selected }: TableFiles, defaults: unknown): void {
    const key = keyOf('table', source.sqlTable);
    // A copy that the job mirrors counts for lineage as its source.
    if (selected?.changedBy) {
      this.add(key, [reading, selected.changedBy]);
      return;
    }
    const { pendingLoads } = this.#task;
    const usedDefaults = pendingLoads && defaults;
    const rowsVersion = selected && hashFileList(tableVersionList(source.sqlTable, selected));
    // `files` lacks the batch that the job replaces. The commit checks that too, so a run that starts again must notice its change.
    const paths = (selected?.files ?? files).map(({ path }) => path);
    this.add(key, [reading, paths, usedDefaults], [reading, rowsVersion, usedDefaults]);

    const pending = loadsInto(source, pendingLoads);
    // A past version never changes.
    if (source.at || pending.some(replacesAll)) return;
    const sqlTable = jobTableName(source.sqlTable);
    const read = { source: { ...source, sqlTable }, files: selected ? tableVersionList(sqlTable, selected) : [] };
    this.#catalogueReads.push({ ...read, ...(pending.length > 0 ? { isOnlyChecked: true } : usedFirstDays(this.#task, selected!)) });
  }

  /** A view or a function. @param selection what the task selects of its main input, which may be this view */
  addDefinition(location: string, text: string, selection: TableSource | undefined): void {
    this.add(keyOf('view', location), [text, selection && encodeSource(selection)]);
    this.#catalogueReads.push({ source: { sqlTable: location }, files: definitionVersionList(location, text) });
  }

  finish(): ObservedInputs {
    const digest = (hash: Hash): string => hash.digest('base64url').slice(0, VERSION_LENGTH);
    const versions = [...this.#hashes].map(([key, { ofPaths, ofRows }]) => [key, eitherVersion(digest(ofPaths), digest(ofRows))]);
    const lasting = [...this.#filesByPattern].filter(([pattern]) => !isUploadedTable(pattern));
    const fileReads = lasting.map(([pattern, { files, withHidden }]) => ({
      source: { pattern: withoutCluster(pattern), ...(withHidden && { withHidden }) },
      files: [...files],
    }));
    return {
      versions: Object.fromEntries(versions),
      unversioned: [...this.#unversioned].map((id) => ({ kind: 'pattern', id })),
      reads: [...fileReads, ...this.#catalogueReads],
    };
  }
}

/** A query chooses its days only by columns that it mentions. */
function usedFirstDays({ program }: Task, { firstDays }: StoredRows): Pick<InputVersions, 'firstDays'> {
  const text = program.kind === 'sql' ? textsOf(program).join().toLowerCase() : undefined;
  const used = Object.entries(firstDays).filter(([column]) => text?.includes(column.toLowerCase()) ?? true);
  return used.length > 0 ? { firstDays: Object.fromEntries(used) } : {};
}

/** The part of a task's plan that records its inputs. A long list is written to the run's private directory, and the plan has its path. */
export async function recordInputs(
  pangu: PanguClient,
  runId: string,
  { task, observed }: { task: Task; observed: ObservedInputs },
): Promise<Required<Pick<PlannedTask, 'fingerprints' | 'inputs'>>> {
  const path = `${jobDirectory(runId)}/${VERSION_LISTS_DIRECTORY}/${task.name}.inputs`;
  return { fingerprints: observed.versions, inputs: await storeIfLarge(pangu, path, observed.reads) };
}
