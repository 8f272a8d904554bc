/** Infers the schema of files among which are zip files. Each member counts as a file, with a dialect and a header of its own. */
import { mapInParallel } from '../../base/in-parallel.ts';
import { asWarnings, joinNotes } from '../../base/notes.ts';
import { withoutUndefined } from '../../base/without-undefined.ts';
import { type ArchiveChoice, DatasetError, type PlannedArchives, type TableOptions, type TableReading } from '../contract.ts';
import { isArchiveName } from '../core/compression.ts';
import { notesOfFindings } from '../core/findings.ts';
import { READING_HINTS } from '../core/reading-hints.ts';
import { type TableFile, UnopenedArchive } from './samples.ts';

const FILES_AT_ONCE = 8;

type Infer = (files: readonly TableFile[]) => Promise<TableReading>;

export async function inferWithMembers(files: readonly TableFile[], options: TableOptions, infer: Infer): Promise<TableReading> {
  const hasChoice = Object.keys(choiceOf(options)).length > 0;
  if (hasChoice || files.some(({ path }) => isArchiveName(path))) return inferOpened(files, options, infer);
  try {
    return await infer(files);
  } catch (error) {
    // Opening costs a read for each file, so it waits until a name has misled.
    if (error instanceof UnopenedArchive) return inferOpened(files, options, infer);
    throw error;
  }
}

async function inferOpened(files: readonly TableFile[], options: TableOptions, infer: Infer): Promise<TableReading> {
  const archive = archivesFor(options);
  const opened = await mapInParallel(files, FILES_AT_ONCE, async (file) => file.open?.(archive));
  const members = files.flatMap((own, file) => (opened[file]?.files ?? [own]).map((member) => ({ ...member, file })));
  const hasArchive = opened.some(Boolean);
  if (options.member !== undefined && !hasArchive) throw new DatasetError('InvalidJob', '"member" is for files that are named .zip');
  assertOptionsFit(members, options);
  assertOneFormat(members);

  const { formOf, uncut, ...reading } = await infer(members);
  const inside = members.flatMap(({ path, file }, i) => (path !== files[file]!.path && formOf?.[i] ? [[path, formOf[i]] as const] : []));
  const own = new Map(members.map(({ file }, i) => [file, formOf?.[i] ?? 0]));
  const partitioned = members.find(({ path, file }) => /=.*\//.test(path.slice(files[file]!.path.length)));
  const findings = [...opened, ...members.map(({ sheet }) => sheet)].flatMap((each) => each?.findings ?? []);
  return {
    ...reading,
    ...(formOf && { formOf: files.map((_, file) => own.get(file) ?? 0) }),
    ...(inside.length > 0 && { formOfMember: Object.fromEntries(inside) }),
    ...(uncut && { uncut: [...new Set(uncut.map((i) => members[i]!.file))] }),
    ...(hasArchive && { archive }),
    ...(members.length > 0 && members.every(({ sheet }) => sheet) && { isWorkbook: true }),
    ...joinNotes(
      reading,
      notesOfFindings(findings),
      asWarnings(partitioned ? [`directories inside a zip file give no columns, as in ${partitioned.path}; unpack it first`] : []),
    ),
  };
}

function assertOptionsFit(members: readonly TableFile[], options: TableOptions): void {
  const hasWorkbook = members.some(({ sheet }) => sheet);
  if (hasWorkbook && options.delimiter !== undefined) throw new DatasetError('InputCorrupt', 'a workbook has no "delimiter"');
  if (options.sheet !== undefined && members.length > 0 && !hasWorkbook)
    throw new DatasetError('InvalidJob', '"sheet" is for files that are named .xlsx');
  const area = (['range', 'table'] as const).find((name) => options[name] !== undefined);
  const other = members.find(({ sheet, size }) => !sheet && size > 0);
  if (area && other) throw new DatasetError('InvalidJob', `"${area}" is for workbooks, and ${other.path} is none`);
}

/** The format was detected from the first zip file only. */
function assertOneFormat(members: readonly TableFile[]): void {
  const first = members.find(({ format }) => format);
  const other = members.find(({ format }) => format && format !== first?.format);
  if (first && other)
    throw new DatasetError('InputCorrupt', `${first.path} and ${other.path} have different formats; ${READING_HINTS.member.job}`);
}

const choiceOf = ({ sheet, member, range, table }: ArchiveChoice): ArchiveChoice => withoutUndefined({ sheet, member, range, table });

export const archivesFor = ({ encoding, ...options }: ArchiveChoice = {}): PlannedArchives => ({
  ...choiceOf(options),
  isTyped: true,
  ...(encoding && { encoding }),
});
