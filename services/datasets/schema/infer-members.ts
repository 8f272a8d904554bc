/** Infers the schema of files among which are zip files. Each member counts as a file, with a dialect and a header of its own. */
import { mapInParallel } from '../../base/in-parallel.ts';
import { asWarnings, joinNotes } from '../../base/notes.ts';
import { type ArchiveChoice, DatasetError, type TableOptions, type TableReading } from '../contract.ts';
import type { TableFile } from './samples.ts';

const FILES_AT_ONCE = 8;

export async function inferWithMembers(
  files: readonly TableFile[],
  options: TableOptions,
  infer: (files: readonly TableFile[]) => Promise<TableReading>,
): Promise<TableReading> {
  const choice = choiceOf(options);
  if (!choice && !files.some((file) => file.open)) return infer(files);
  const opened = await mapInParallel(files, FILES_AT_ONCE, async (file) => (await file.open?.(choice)) ?? { files: [file], notes: [] });
  const members = opened.flatMap((each, file) => each.files.map((member) => ({ ...member, file })));
  const hasWorkbook = members.some(({ isWorkbook }) => isWorkbook);
  const unfit = hasWorkbook ? ['delimiter', 'encoding'].find((name) => name in options) : undefined;
  const unused = members.length > 0 && options.sheet !== undefined && !hasWorkbook ? 'sheet' : undefined;
  if (unfit) throw new DatasetError('InputCorrupt', `a workbook has no "${unfit}"`);
  if (unused ?? (options.member !== undefined && !files.some((file) => file.open)))
    throw new DatasetError(
      'InvalidJob',
      unused ? '"sheet" is for files that are named .xlsx' : '"member" is for files that are named .zip',
    );

  const { formOf, uncut, ...reading } = await infer(members);
  const inside = members.flatMap(({ path, file }, i) => (path !== files[file]!.path && formOf?.[i] ? [[path, formOf[i]] as const] : []));
  const own = new Map(members.map(({ file }, i) => [file, formOf?.[i] ?? 0]));
  const partitioned = members.find(({ path, file }) => /=.*\//.test(path.slice(files[file]!.path.length)));
  return {
    ...reading,
    ...(formOf && { formOf: files.map((_, file) => own.get(file) ?? 0) }),
    ...(inside.length > 0 && { formOfMember: Object.fromEntries(inside) }),
    ...(uncut && { uncut: [...new Set(uncut.map((i) => members[i]!.file))] }),
    ...(choice && { archive: choice }),
    ...(members.length > 0 && members.every(({ isWorkbook }) => isWorkbook) && { isWorkbook: true }),
    ...joinNotes(
      reading,
      ...opened.map(({ notes }) => notes),
      asWarnings(partitioned ? [`directories inside a zip file give no columns, as in ${partitioned.path}; unpack it first`] : []),
    ),
  };
}

export const choiceOf = ({ sheet, member }: ArchiveChoice = {}): ArchiveChoice | undefined =>
  (sheet ?? member) === undefined ? undefined : { sheet, member };
