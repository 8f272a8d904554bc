/** Finds the tables in a zip file, its *members*, and reads each as text. A workbook is a zip file too, and its own only member. */
import { buffer } from 'node:stream/consumers';
import { globMatcher } from '../../pangu/client.ts';
import { type ArchiveChoice, DatasetError, type TextFormat } from '../contract.ts';
import { isZipName } from '../core/compression.ts';
import { READING_HINTS } from '../core/reading-hints.ts';
import { isOfficeFile, workbookAsCsv } from './workbook.ts';
import { assertAtMost, readZip, type ZipEntry, type ZipSource } from './zip.ts';

export interface Member {
  /** In a file that is named `.zip`: its path, followed by the member's. */
  path: string;
  packedBytes: number;
  /** Absent if its name does not tell. */
  format?: TextFormat | undefined;
  isWorkbook?: boolean;
  read(): AsyncIterable<Buffer>;
}

export interface Members {
  members: Member[];
  /** Names the files that are left out. */
  notes: string[];
}

/** One instance reads a whole archive. */
const UNPACKED_BYTES_MAX = 16 * 2 ** 30;
/** A workbook inside an archive is held in memory. */
const INNER_WORKBOOK_BYTES_MAX = 64 * 2 ** 20;
const NAMES_SHOWN = 10;

const WORKBOOK = /\.xls[xm]$/i;
const formatOf = (name: string): TextFormat | undefined =>
  /\.(csv|tsv|xls[xm])$/i.test(name) ? 'csv' : /\.(json|jsonl|ndjson)$/i.test(name) ? 'json' : undefined;
/** What macOS, Office and Hadoop put beside files. */
const BY_PRODUCT = /(^|\/)(__MACOSX\/|\.[^/.]|~\$|_SUCCESS$)/;

const listNames = (names: readonly string[]): string =>
  names.slice(0, NAMES_SHOWN).join(', ') + (names.length > NAMES_SHOWN ? `, and ${names.length - NAMES_SHOWN} more` : '');

/** Without `member`, these are the files whose names say that they are tables, or else all. Errors: InputCorrupt. */
export async function findMembers(source: ZipSource, { sheet, member }: ArchiveChoice): Promise<Members> {
  const { path, size } = source;
  const entries = await readZip(source);
  if (isOfficeFile(entries))
    return {
      members: [{ path, packedBytes: size, format: 'csv', isWorkbook: true, read: () => workbookAsCsv(path, entries, sheet) }],
      notes: [],
    };
  if (entries[0]?.name === 'mimetype')
    throw new DatasetError('InputCorrupt', `${path} is an OpenDocument file; save it as .xlsx or as CSV`);

  const files = entries.filter(({ name }) => !BY_PRODUCT.test(name));
  const chosen = member === undefined ? tablesAmong(files) : matching(files, member);
  const namesOf = (some: readonly ZipEntry[]): string[] => some.map(({ name }) => name);
  if (chosen.length === 0 && member !== undefined)
    throw new DatasetError('InputCorrupt', `${path} has no file ${member}, only ${listNames(namesOf(files))}`);
  if (chosen.length > 1 && !isZipName(path))
    throw new DatasetError('InputCorrupt', `${path} is a zip file with several files, so its name must end with .zip`);
  if (new Set(chosen.flatMap(({ name }) => formatOf(name) ?? [])).size > 1 || new Set(namesOf(chosen)).size < chosen.length)
    throw new DatasetError('InputCorrupt', `${path} has different tables: ${listNames(namesOf(chosen))}; ${READING_HINTS.member.job}`);
  const parquet = chosen.find(({ name }) => /\.(parquet|pq)$/i.test(name));
  if (parquet)
    throw new DatasetError('InputCorrupt', `${parquet.name} in ${path} is a Parquet file, which is read by position; unpack it first`);
  assertAtMost(UNPACKED_BYTES_MAX, chosen, path, 'unpack it first');
  const members = chosen.map((entry): Member => {
    const own = isZipName(path) ? `${path}/${entry.name}` : path;
    const isWorkbook = WORKBOOK.test(entry.name);
    const read = isWorkbook ? () => innerWorkbook(own, entry, sheet) : entry.read;
    return { path: own, packedBytes: entry.packedBytes, format: formatOf(entry.name), isWorkbook, read };
  });
  const isChosen = new Set(chosen);
  const leftOut = member === undefined ? namesOf(files.filter((file) => !isChosen.has(file))) : [];
  return {
    members,
    notes: leftOut.length > 0 ? [`${path} has other files, which are not read: ${listNames(leftOut)}`] : [],
  };
}

function tablesAmong(files: ZipEntry[]): ZipEntry[] {
  const tables = files.filter(({ name }) => formatOf(name));
  return tables.length > 0 ? tables : files;
}

/** A pattern without a slash is for the last part of a path. */
function matching(files: ZipEntry[], pattern: string): ZipEntry[] {
  const exact = files.filter(({ name }) => name === pattern);
  const parts = exact.length > 0 ? [] : pattern.split('/').map((part) => globMatcher(part));
  const matches = (name: string): boolean => {
    const own = name.split('/').slice(parts.length === 1 ? -1 : 0);
    return own.length === parts.length && own.every((part, i) => parts[i]!(part));
  };
  return exact.length > 0 ? exact : files.filter(({ name }) => matches(name));
}

async function* innerWorkbook(path: string, entry: ZipEntry, sheet: string | undefined): AsyncGenerator<Buffer> {
  assertAtMost(INNER_WORKBOOK_BYTES_MAX, [entry], path, 'unpack the archive first');
  const bytes = await buffer(entry.read());
  const entries = await readZip({ path, size: bytes.length, read: async (start, length) => bytes.subarray(start, start + length) });
  yield* workbookAsCsv(path, entries, sheet);
}
