/** Reads one sheet of an Excel workbook (ECMA-376) as CSV, so that the rules for titles, headers and types are those of any table. */
import { posix } from 'node:path';
import { DatasetError } from '../contract.ts';
import { READING_HINTS } from '../core/reading-hints.ts';
import { type NumberStyle, numberStyleOf } from './cell-text.ts';
import { sheetAsCsv } from './sheet-csv.ts';
import { type SheetContext, sheetRows } from './sheet-rows.ts';
import { parseXml, RichText } from './xml.ts';
import { assertAtMost, type ZipEntry } from './zip.ts';

/** A full sheet of a million rows and 40 columns has about this much XML. */
const SHEET_BYTES_MAX = 2 * 2 ** 30;
/** Shared strings are held in memory, which takes about as much as their XML. */
const OTHER_BYTES_MAX = 256 * 2 ** 20;
const TOO_LARGE = 'save the sheet as CSV';

interface Sheet {
  name: string;
  isHidden: boolean;
  entry: ZipEntry;
}

type FindPart = (path: string | undefined) => ZipEntry | undefined;

/** All Office files have this list of their parts. */
export const isOfficeFile = (entries: readonly ZipEntry[]): boolean => entries.some(({ name }) => name === '[Content_Types].xml');

/** @param wanted the sheet's name. Without it, only one visible sheet may have data. Errors: InputCorrupt. */
export async function* workbookAsCsv(path: string, entries: readonly ZipEntry[], wanted: string | undefined): AsyncGenerator<Buffer> {
  const byName = new Map(entries.map((entry) => [entry.name.toLowerCase(), entry]));
  const find: FindPart = (name) => byName.get(name?.toLowerCase() ?? '');
  const small: FindPart = (name) => {
    const part = find(name);
    if (part) assertAtMost(OTHER_BYTES_MAX, [part], `${part.name} in ${path}`, TOO_LARGE);
    return part;
  };
  const main = (await relationsOf(small, '')).find(({ type }) => type === 'officeDocument')?.target ?? '';
  const relations = await relationsOf(small, main);
  const partOf = (type: string): string | undefined => relations.find((relation) => relation.type === type)?.target;
  if (!partOf('worksheet') || !main.endsWith('.xml'))
    throw new DatasetError('InputCorrupt', `${path} is a file of Microsoft Office, but no workbook in .xlsx; save it as that, or as CSV`);

  const sheets: Sheet[] = [];
  let is1904 = false;
  await parseXml(small(main), {
    open(name, attributes) {
      if (name === 'workbookPr' && attributes.date1904 !== undefined) is1904 = ['1', 'true'].includes(attributes.date1904);
      if (name !== 'sheet') return;
      const id = Object.entries(attributes).find(([key]) => key.endsWith(':id'))?.[1];
      const entry = find(relations.find((relation) => relation.id === id && relation.type === 'worksheet')?.target);
      if (entry) sheets.push({ name: attributes.name ?? '', isHidden: (attributes.state ?? 'visible') !== 'visible', entry });
    },
  });
  const named = wanted === undefined ? sheets.filter(({ isHidden }) => !isHidden) : sheets.filter(({ name }) => isSame(name, wanted));
  if (named.length === 0 && wanted !== undefined)
    throw new DatasetError('InputCorrupt', `${path} has no sheet "${wanted}", only ${namesOf(sheets)}`);
  for (const { name, entry } of named) assertAtMost(SHEET_BYTES_MAX, [entry], `the sheet "${name}" of ${path}`, TOO_LARGE);
  const [strings, styles] = [await readStrings(small(partOf('sharedStrings'))), await readStyles(small(partOf('styles')))];
  const contextOf = ({ name }: Sheet): SheetContext => ({ where: `${path}, sheet "${name}"`, strings, styles, is1904 });

  const filled: Sheet[] = [];
  for (const sheet of named) if (named.length === 1 || (await hasData(sheet, contextOf(sheet)))) filled.push(sheet);
  if (filled.length > 1) throw new DatasetError('InputCorrupt', `${path} has the sheets ${namesOf(filled)}; ${READING_HINTS.sheet.job}`);
  for (const sheet of filled) yield* sheetAsCsv(sheetRows(sheet.entry, contextOf(sheet)), contextOf(sheet).where);
}

const isSame = (a: string, b: string): boolean => a.toLowerCase() === b.toLowerCase();
const namesOf = (sheets: readonly Sheet[]): string => sheets.map(({ name }) => JSON.stringify(name)).join(', ');

/** A cell that can't be read is data too. */
async function hasData({ entry }: Sheet, context: SheetContext): Promise<boolean> {
  for await (const rows of sheetRows(entry, { ...context, isLenient: true })) if (rows.length > 0) return true;
  return false;
}

/** The parts that a part refers to. @param part empty for the file itself */
async function relationsOf(find: FindPart, part: string): Promise<{ id: string; type: string; target: string }[]> {
  const [directory, relations] = [posix.dirname(part), [] as { id: string; type: string; target: string }[]];
  await parseXml(find(posix.join(directory, '_rels', `${posix.basename(part)}.rels`)), {
    open(name, { Id: id = '', Type = '', Target = '' }) {
      if (name === 'Relationship')
        relations.push({ id, type: posix.basename(Type), target: posix.resolve('/', directory, Target).slice(1) });
    },
  });
  return relations;
}

async function readStrings(part: ZipEntry | undefined): Promise<string[]> {
  const [strings, text] = [[] as string[], new RichText()];
  await parseXml(part, {
    open: (name) => text.enter(name, true),
    text: (added) => text.add(added),
    // A copy, because a slice would keep its whole block of XML in memory.
    close: (name) => (name === 'si' ? void strings.push(Buffer.from(text.take()).toString()) : text.enter(name, false)),
  });
  return strings;
}

/** By the index that a cell has. */
async function readStyles(part: ZipEntry | undefined): Promise<NumberStyle[]> {
  const [patterns, ids] = [new Map<string, string>(), [] as string[]];
  let list: string | undefined;
  await parseXml(part, {
    open(name, { numFmtId = '0', formatCode = '' }) {
      if (name === 'numFmts' || name === 'cellXfs') list = name;
      else if (name === 'numFmt' && list === 'numFmts') patterns.set(numFmtId, formatCode);
      else if (name === 'xf' && list === 'cellXfs') ids.push(numFmtId);
    },
    close(name) {
      if (name === list) list = undefined;
    },
  });
  return ids.map((id) => numberStyleOf(Number(id), patterns.get(id)));
}
