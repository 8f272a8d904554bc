/** All files that a task reads from storage, with their versions. */

import { ignoreCodes } from '../../../services/base/errors.ts';
import { asWarnings, type Notes } from '../../../services/base/notes.ts';
import { isTableFormat } from '../../../services/fuxi/core/document/features.ts';
import { inputsOf, sideInputsOf, tablesOf } from '../../../services/fuxi/core/document/inputs.ts';
import { type FilesInput, programFiles, type Task } from '../../../services/fuxi/core/document/job.ts';
import { hasOwnProcess } from '../../../services/fuxi/core/document/task-options.ts';
import { keyOf } from '../../../services/fuxi/core/record/dependency.ts';
import { engineVersions, READER_VERSIONS } from '../../../services/fuxi/core/reuse/task-definition.ts';
import type { StoredCursor } from '../../../services/fuxi/cursors-contract.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { checkResolvedTask } from '../admit/check-submitter.ts';
import { refuse } from '../failures.ts';
import type { FileIdentity, ObservedInputs } from '../record/observe-inputs.ts';
import { InputObserver } from '../record/observe-inputs.ts';
import { readsArchives } from './find-archives.ts';
import { findInput, type InputServices, type PlannedFile } from './find-input.ts';
import { findTableFiles, type TableFiles } from './find-tables.ts';
import { textReaderVersions } from './reads-text.ts';
import { needsViewTask, type ResolvedTask, resolveTask } from './resolve-task.ts';

export interface TaskInputs extends ResolvedTask {
  files: PlannedFile[];
  sideInputs: Record<string, PlannedFile[]>;
  /** Those that are not the trees of earlier tasks, with their hidden files. */
  fileInputs: Record<string, PlannedFile[]>;
  /** The tables that are not those of earlier tasks. */
  tables: Record<string, TableFiles>;
  observed: ObservedInputs;
  cursor?: StoredCursor | undefined;
}

/** Finds a task's main input, side inputs and tables, and observes them. Failures: InputNotFound, InvalidJob, PermissionDenied. */
export async function findTaskInputs(services: InputServices, linked: Task): Promise<TaskInputs> {
  const resolved = await resolveTask(services, linked);
  const { task, stored, definitions } = resolved;
  const [{ name }, { input }] = [task, task.inputs];
  checkResolvedTask(resolved);
  if (needsViewTask(linked, task))
    throw refuse(
      'InvalidJob',
      `the input of task ${name} has become a view since the job began, or the task has "when"; read that view in a SQL task`,
    );
  assertNoNamedView(linked, task);
  const findPiped = ({ sources, format }: FilesInput, isCopy = false): Promise<PlannedFile[]> =>
    findInput(services, name, sources, {
      withHidden: isCopy,
      asRows: !isCopy && format.kind !== 'file',
      asTable: isTableFormat(format.kind),
    });
  const files = input?.kind === 'files' ? await findPiped(input, isCopyTask(task)) : [];
  const sideInputs: TaskInputs['sideInputs'] = {};
  for (const [side, piped] of sideInputsOf(task)) sideInputs[side] = await findPiped(piped);

  const fileInputs: TaskInputs['fileInputs'] = {};
  for (const [port, { source }] of inputsOf(task, 'local'))
    if (source.kind === 'pattern')
      fileInputs[port] = await findInput(services, name, [source.file], { withHidden: true, withNodes: false });
  const observer = new InputObserver(task);
  observer.addFiles(files, { withHidden: isCopyTask(task) });
  observer.addFiles(Object.values(sideInputs).flat());
  observer.addFiles(Object.values(fileInputs).flat(), { withHidden: true });
  const tables: TaskInputs['tables'] = {};
  for (const [table, source] of Object.entries(tablesOf(task))) {
    if (source.kind === 'task' || source.kind === 'tree-table') continue;
    tables[table] = await findTableFiles(services, resolved, table);
    if (source.kind === 'sql') observer.addTable(source.table, tables[table], stored[table]?.defaults);
    else observer.addFiles(tables[table].files);
  }
  for (const [location, text] of Object.entries(definitions)) observer.addDefinition(location, text, tablesOf(linked).input);
  const cursor = task.cursor && (await services.sqlTables.readCursor(task.cursor));
  if (cursor) observer.add(keyOf('cursor'), [{ version: cursor.version, value: cursor.version && cursor.value }]);
  if (task.pendingLoads) observer.add(keyOf('pendingLoads'), task.pendingLoads);
  for (const path of programFiles(task)) observer.addFiles([await findProgramFile(services.pangu, path)]);

  const hasArchives = await readsArchives(services, task, { files, sideInputs, tables });
  const observed = observer.finish();
  // The files of an earlier task are not listed yet, and may be archives.
  const readsTree = Object.values(tablesOf(task)).some(({ kind }) => kind === 'tree-table');
  Object.assign(observed.versions, engineVersions(task), (hasArchives || readsTree) && READER_VERSIONS);
  Object.assign(observed.versions, textReaderVersions(task, { files, sideInputs, tables }));
  return { ...resolved, files, sideInputs, fileInputs, tables, observed, cursor };
}

/** Only a view that is the main input gets a task that reads it. Failure: InvalidJob. */
export function assertNoNamedView({ name, program, inputs }: Task, resolved: Task): void {
  const view = hasOwnProcess(program) && Object.keys(inputs).find((port) => port !== 'input' && !resolved.inputs[port]);
  if (view) throw refuse('InvalidJob', `the input "${view}" of task ${name} is a view; read it in a SQL task, and name that task here`);
}

export const isCopyTask = ({ program }: Task): boolean => program.kind === 'copy';

/** Returns the metadata that identifies a version of a program file. A missing file is not an error here: the attempt that needs it reports it. */
async function findProgramFile(pangu: PanguClient, path: string): Promise<FileIdentity> {
  const file = await pangu.stat(path).catch(ignoreCodes('ENOENT', 'ENOTDIR', 'EINVAL', 'ENAMETOOLONG'));
  return file
    ? { path, size: file.size, version: file.id, contentVersion: file.version, changedAtMs: file.modifiedAtMs }
    : { path, size: 0 };
}

export const allFilesOf = ({ files, sideInputs, fileInputs, tables }: TaskInputs): PlannedFile[] =>
  [files, ...Object.values(fileInputs), ...Object.values(sideInputs), ...Object.values(tables).map((table) => table.files)].flat();

/** Hidden files don't count for skipping, so these notes are never taken from an earlier run. */
export const hiddenFileNotes = (found: TaskInputs): Notes => asWarnings([...new Set(allFilesOf(found).flatMap(({ note }) => note ?? []))]);
