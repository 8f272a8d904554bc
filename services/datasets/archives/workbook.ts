/** Opens an Excel workbook (ECMA-376): finds its sheets and their tables, and reads what their cells refer to. */
import { posix } from 'node:path';
import { DatasetError } from '../contract.ts';
import { type CellArea, parseArea } from '../core/cell-area.ts';
import { type NumberStyle, numberStyleOf } from './number-formats.ts';
import { parseXml, RichText, unescaped } from './xml.ts';
import { assertAtMost, type ZipEntry } from './zip.ts';

/** Shared strings are held in memory, which takes about as much as their XML. */
const PART_BYTES_MAX = 256 * 2 ** 20;
export const TOO_LARGE = 'save the sheet as CSV';

/** An area that was formatted as a table. Its header and its totals are inside `area`. */
export interface MarkedTable {
  name: string;
  area: CellArea;
  columns: string[];
  headerRows: number;
  totalsRows: number;
}

export interface Sheet {
  name: string;
  isHidden: boolean;
  entry: ZipEntry;
  tables: MarkedTable[];
}

export interface Workbook {
  path: string;
  sheets: Sheet[];
  strings: string[];
  styles: NumberStyle[];
  is1904: boolean;
  /** Its writer asks for all formulas to be calculated when it is opened. */
  needsCalculation: boolean;
}

type FindPart = (path: string | undefined) => ZipEntry | undefined;

/** All Office files have this list of their parts. */
export const isOfficeFile = (entries: readonly ZipEntry[]): boolean => entries.some(({ name }) => name === '[Content_Types].xml');

const isTrue = (value: string | undefined): boolean => value === '1' || value === 'true';

/** Errors: InputCorrupt. */
export async function openWorkbook(path: string, entries: readonly ZipEntry[]): Promise<Workbook> {
  const byName = new Map(entries.map((entry) => [entry.name.toLowerCase(), entry]));
  const find: FindPart = (name) => byName.get(name?.toLowerCase() ?? '');
  const small: FindPart = (name) => {
    const part = find(name);
    if (part) assertAtMost(PART_BYTES_MAX, [part], `${part.name} in ${path}`, TOO_LARGE);
    return part;
  };
  const main = (await relationsOf(small, '')).find(({ type }) => type === 'officeDocument')?.target ?? '';
  const relations = await relationsOf(small, main);
  const partOf = (type: string): string | undefined => relations.find((relation) => relation.type === type)?.target;
  if (!partOf('worksheet') || !main.endsWith('.xml'))
    throw new DatasetError('InputCorrupt', `${path} is a file of Microsoft Office, but no workbook in .xlsx; save it as that, or as CSV`);

  const strings = await readStrings(small(partOf('sharedStrings')));
  const styles = await readStyles(small(partOf('styles')));
  const book: Workbook = { path, sheets: [], strings, styles, is1904: false, needsCalculation: false };
  await parseXml(small(main), {
    open(name, attributes) {
      if (name === 'workbookPr') book.is1904 ||= isTrue(attributes.date1904);
      if (name === 'calcPr') book.needsCalculation = isTrue(attributes.fullCalcOnLoad);
      if (name !== 'sheet') return;
      const id = Object.entries(attributes).find(([key]) => key.endsWith(':id'))?.[1];
      const entry = find(relations.find((relation) => relation.id === id && relation.type === 'worksheet')?.target);
      const isHidden = (attributes.state ?? 'visible') !== 'visible';
      if (entry) book.sheets.push({ name: attributes.name ?? '', isHidden, entry, tables: [] });
    },
  });
  for (const { entry, tables } of book.sheets)
    for (const { type, target } of await relationsOf(small, entry.name)) if (type === 'table') await readTable(small(target), tables);
  return book;
}

async function readTable(part: ZipEntry | undefined, tables: MarkedTable[]): Promise<void> {
  const columns: string[] = [];
  await parseXml(part, {
    open(element, { name = '', displayName = name, ref = '', headerRowCount = '1', totalsRowCount = '0' }) {
      if (element === 'tableColumn') columns.push(unescaped(name));
      const area = element === 'table' && parseArea(ref.includes(':') ? ref : `${ref}:${ref}`);
      if (area) tables.push({ name: displayName, area, columns, headerRows: Number(headerRowCount), totalsRows: Number(totalsRowCount) });
    },
  });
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
