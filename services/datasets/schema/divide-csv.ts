import { buffer } from 'node:stream/consumers';
import { inParallelUntilFailure } from '../../base/in-parallel.ts';
import type { TableReading } from '../contract.ts';
import { findRowStart } from '../core/csv-row-start.ts';
import type { TableFile } from './samples.ts';

const WINDOW_BYTES = 256 << 10;
const PART_BYTES_MIN = 4 * WINDOW_BYTES;
const READS_AT_ONCE = 8;
/** In other encodings, a byte of a character can look like a delimiter or a backslash. */
const SAFE_ENCODING = /^(utf-?8|windows-125\d|iso-8859-\d+|latin1)$/i;

/**
 * For each CSV file: the offsets of rows that divide it into parts of about `partBytes`. None for a file that can only be read from its start.
 * @param files must give their stored bytes. A reader of text cuts a range to whole lines, and decodes it
 */
export async function divideCsvFiles(files: readonly TableFile[], reading: TableReading, partBytes: number): Promise<number[][]> {
  const all: number[][] = [];
  for (const [i, file] of files.entries()) {
    const form = reading.forms?.[reading.formOf?.[i] ?? 0];
    const starts: number[] = [];
    all.push(starts);
    // A total is found by its row number.
    if (!form || form.totalRow || file.isCompressed || !SAFE_ENCODING.test(reading.encoding ?? 'utf-8')) continue;
    const parts = Math.round(file.size / Math.max(partBytes, PART_BYTES_MIN, 2 * form.skip));
    await inParallelUntilFailure(Array(Math.max(0, parts - 1)).keys(), READS_AT_ONCE, async (part) => {
      const offset = Math.floor(((part + 1) * file.size) / parts);
      const start = findRowStart(await buffer(file.read(offset, WINDOW_BYTES)), form);
      if (start !== undefined) starts.push(offset + start);
    });
    starts.sort((a, b) => a - b);
  }
  return all;
}
