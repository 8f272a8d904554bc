import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { lacks } from './requirements.ts';

export const lacksOpenpyxl = (): boolean => lacks('openpyxl', spawnSync('python3', ['-c', 'import openpyxl']).status === 0);

/** A workbook or a zip file, as write-workbook.py describes it. */
export const writeWorkbook = (given: object): Buffer =>
  execFileSync('python3', [join(import.meta.dirname, 'write-workbook.py')], { input: JSON.stringify(given), maxBuffer: 1 << 26 });

export const workbook = (rows: unknown[][], more: object = {}): Buffer => writeWorkbook({ sheets: { data: rows }, ...more });

interface ZipOptions {
  /** A zip file whose other entries are kept. */
  like?: Buffer;
  /** Python's name of the encoding in which names are written, without the flag for UTF-8. */
  nameEncoding?: string;
  links?: string[];
}

export const zip = (files: Record<string, string | Buffer>, { like, ...options }: ZipOptions = {}): Buffer =>
  writeWorkbook({
    files: Object.fromEntries(Object.entries(files).map(([name, content]) => [name, Buffer.from(content).toString('base64')])),
    like: like?.toString('base64'),
    ...options,
  });
