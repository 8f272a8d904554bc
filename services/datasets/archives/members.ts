/** Finds the tables in a zip file, its *members*, and reads each as text. A workbook is a zip file too, and its own only member. */
import { buffer } from 'node:stream/consumers';
import { DatasetError, type PlannedArchives, type TextFormat } from '../contract.ts';
import { isZipName } from '../core/compression.ts';
import type { Finding } from '../core/findings.ts';
import { READING_HINTS } from '../core/reading-hints.ts';
import { loadEncoding } from '../files/transcoder.ts';
import { chooseMembers, formatOf, namesOf } from './choose-members.ts';
import { readSheet, type SheetFacts } from './read-sheet.ts';
import { isOfficeFile } from './workbook.ts';
import { assertAtMost, readZip, type ZipEntry, type ZipSource } from './zip.ts';

export interface Member {
  /** In a file that is named `.zip`: its path, followed by the member's. */
  path: string;
  packedBytes: number;
  /** Absent if its name does not tell. */
  format?: TextFormat | undefined;
  /** Set for a workbook. */
  sheet?: SheetFacts;
  read(): AsyncIterable<Buffer>;
}

export interface Members {
  members: Member[];
  /** Name the files that are left out. */
  findings: Finding[];
}

/** One instance reads a whole archive. */
const UNPACKED_BYTES_MAX = 16 * 2 ** 30;
/** A workbook inside an archive is held in memory. */
const INNER_WORKBOOK_BYTES_MAX = 64 * 2 ** 20;

const WORKBOOK = /\.xls[xm]$/i;

/** Errors: InputCorrupt. */
export async function findMembers(source: ZipSource, choice: PlannedArchives): Promise<Members> {
  const { path, size } = source;
  const entries = await readZip(source, choice.encoding === undefined ? undefined : await loadEncoding(choice.encoding));
  if (isOfficeFile(entries)) return { members: [workbookMember(path, size, async () => entries, choice)], findings: [] };
  if (entries[0]?.name === 'mimetype')
    throw new DatasetError('InputCorrupt', `${path} is an OpenDocument file; save it as .xlsx or as CSV`);

  const named = choice.isTyped ? entries : entries.map((entry) => ({ ...entry, name: entry.literalName }));
  const { chosen, files, findings } = chooseMembers(path, named, choice.member);
  if (chosen.length === 0 && choice.member !== undefined)
    throw new DatasetError('InputCorrupt', `${path} has no file ${choice.member}, only ${namesOf(files)}`);
  assertOneTable(path, chosen);
  const members = chosen.map((entry): Member => {
    const { name, packedBytes, read } = entry;
    const own = isZipName(path) ? `${path}/${name}` : path;
    if (WORKBOOK.test(name)) return workbookMember(own, packedBytes, () => innerEntries(own, entry), choice);
    return { path: own, packedBytes, format: formatOf(name), read };
  });
  return { members, findings };
}

function assertOneTable(path: string, chosen: readonly ZipEntry[]): void {
  if (chosen.length > 1 && !isZipName(path))
    throw new DatasetError('InputCorrupt', `${path} is a zip file with several files, so its name must end with .zip`);
  const names = chosen.map(({ name }) => name);
  if (new Set(names.flatMap((name) => formatOf(name) ?? [])).size > 1 || new Set(names).size < names.length)
    throw new DatasetError('InputCorrupt', `${path} has different tables: ${namesOf(chosen)}; ${READING_HINTS.member.job}`);
  const parquet = names.find((name) => /\.(parquet|pq)$/i.test(name));
  if (parquet)
    throw new DatasetError('InputCorrupt', `${parquet} in ${path} is a Parquet file, which is read by position; unpack it first`);
  assertAtMost(UNPACKED_BYTES_MAX, chosen, path, 'unpack it first');
}

function workbookMember(path: string, packedBytes: number, entries: () => Promise<ZipEntry[]>, choice: PlannedArchives): Member {
  const sheet: SheetFacts = { names: [], findings: [] };
  async function* read(): AsyncGenerator<Buffer> {
    yield* readSheet(path, await entries(), choice, sheet);
  }
  return { path, packedBytes, format: 'csv', sheet, read };
}

async function innerEntries(path: string, entry: ZipEntry): Promise<ZipEntry[]> {
  assertAtMost(INNER_WORKBOOK_BYTES_MAX, [entry], path, 'unpack the archive first');
  const bytes = await buffer(entry.read());
  return readZip({ path, size: bytes.length, read: async (start, length) => bytes.subarray(start, start + length) });
}
