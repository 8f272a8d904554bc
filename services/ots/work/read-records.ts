/** Splits an imported file into records: JSON lines or CSV rows. The split is deterministic, so a record count is a position in the file. */
import { isUtf8 } from 'node:buffer';
import { quantity } from '../../base/units.ts';
import type { Item } from '../contract.ts';
import type { ImportSource } from '../core/copies/requests.ts';
import { headerProblem, itemOfLine, itemOfRow } from '../core/copies/to-item.ts';
import { invalid } from '../core/errors.ts';
import { type Definition, keyNames } from '../core/table.ts';
import { type Blocks, peek, sliced, UnreadableFile } from './read-text.ts';

export type FileRecord =
  /** `where` is a label such as `line 7`. `toItem` throws an OtsError for an invalid record. */
  | { readonly where: string; readonly bytes: number; toItem(): Item }
  /** A note on the detected format of the file. */
  | { readonly note: string };

const MIB = 2 ** 20;
/** Limits of a JSON line and a CSV row. The largest item, 400 KB of numbers with 125 zeros, is 18 MB as JSON; CSV only adds quotes. */
const [LINE_BYTES_MAX, ROW_BYTES_MAX] = [32 * MIB, 4 * MIB];
const NOT_UTF_8 = 'it is not UTF-8 text. Save the file as UTF-8, or convert it with iconv';
const NEWLINE = 0x0a;

const throwsInvalid = (problem: string) => (): never => {
  throw invalid(problem);
};

export async function* jsonRecords(text: Blocks): AsyncGenerator<FileRecord> {
  let [parts, bytes, line]: [Uint8Array[], number, number] = [[], 0, 0];
  const add = (part: Uint8Array): void => {
    bytes += part.length;
    if (bytes > LINE_BYTES_MAX) parts = [];
    else parts.push(part);
  };
  const endLine = (): FileRecord[] => {
    const [whole, position] = [Buffer.concat(parts), { where: `line ${++line}`, bytes }];
    [parts, bytes] = [[], 0];
    if (position.bytes > LINE_BYTES_MAX) return [{ ...position, toItem: throwsInvalid(`it is longer than ${LINE_BYTES_MAX / MIB} MiB`) }];
    if (whole.every((byte) => byte === 0x20 || byte === 0x09 || byte === 0x0d)) return [];
    return [{ ...position, toItem: isUtf8(whole) ? () => itemOfLine(whole.toString()) : throwsInvalid(NOT_UTF_8) }];
  };
  for await (const block of text) {
    let at = 0;
    for (let end = block.indexOf(NEWLINE); end >= 0; end = block.indexOf(NEWLINE, at)) {
      add(block.subarray(at, end));
      at = end + 1;
      yield* endLine();
    }
    add(block.subarray(at));
  }
  yield* endLine();
}

/** Errors: UnreadableFile. */
export async function* csvRecords(text: Blocks, table: Definition, { delimiter, header }: ImportSource): AsyncGenerator<FileRecord> {
  const { CSV_START_BYTES, CsvRows, sniffCsv, rowProblem } = await import('../../datasets/client.ts');
  const { start, all } = await peek(text, MIB);
  const keyColumns = new Set(keyNames(table).map((name) => name.toLowerCase()));
  const sniff = (bytes: number) => sniffCsv(start.subarray(0, bytes), start.length < bytes, keyColumns, { delimiter });
  const firstGuess = sniff(CSV_START_BYTES);
  const { syntax, titles, skip } = firstGuess.rows.length > 1 ? firstGuess : sniff(MIB);
  // `titles` counts the lines above the table, and `skip` their bytes. If the request names the columns (`header`), every row is an item.
  let bytesToSkip = header && titles > 0 ? 0 : skip;
  if (titles > 0 && !header) yield { note: `${quantity(titles, 'line')} above the names of the columns left out` };
  if (delimiter === undefined && !['', ','].includes(syntax.delimiter))
    yield { note: `${JSON.stringify(syntax.delimiter)} separates the cells` };
  if (syntax.padded) yield { note: 'spaces around the cells left out' };
  if (syntax.backslash) yield { note: 'a backslash marks quotes in cells' };

  const parsedRecords: FileRecord[] = [];
  let [names, bytesSinceRow] = [header, 0];
  const rows = new CsvRows({ ...syntax, delimiter: delimiter ?? syntax.delimiter }, (block) => {
    const { cells, row } = rows;
    const [rowBytes, texts] = [block.subarray(cells.starts[0], cells.ends[cells.count - 1]), cells.texts(block)];
    const problem = isUtf8(rowBytes) ? rowProblem(cells, names?.length ?? cells.count) : NOT_UTF_8;
    bytesSinceRow = 0;
    if (!cells.problem && texts.every((cell) => cell === '')) return;
    if (names) {
      // After a stray quote, the row boundaries in these lines are unknown.
      const isMisquoted = rowProblem(cells, names.length) && texts.some((cell) => /[\r\n]./s.test(cell.trimEnd()));
      if (isMisquoted) throw new UnreadableFile(`row ${row} runs over several lines, and ${problem}. Perhaps it has a stray quote`);
      const toItem = problem ? throwsInvalid(problem) : itemOfRow.bind(null, table, names, texts);
      parsedRecords.push({ where: `row ${row}`, bytes: rowBytes.length, toItem });
      return;
    }
    names = texts.map((name) => name.trim());
    const wrong = problem ?? headerProblem(table, names);
    if (wrong) throw new UnreadableFile(`its first row must name the columns, but ${wrong}`);
  });
  for await (const block of sliced(all, CSV_START_BYTES)) {
    bytesSinceRow += block.length;
    rows.push(block, Math.min(bytesToSkip, block.length));
    bytesToSkip = Math.max(0, bytesToSkip - block.length);
    yield* parsedRecords.splice(0);
    if (bytesSinceRow > ROW_BYTES_MAX)
      throw new UnreadableFile(`row ${rows.row + 1} is far longer than an item can be. Perhaps a quote is never closed`);
  }
  rows.push(Buffer.alloc(0), 0, 0, true);
  yield* parsedRecords;
}
