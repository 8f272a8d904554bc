import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { lacks } from './requirements.ts';

export const lacksOpenpyxl = (): boolean => lacks('openpyxl', spawnSync('python3', ['-c', 'import openpyxl']).status === 0);

/** A workbook or a zip file, as write-workbook.py describes it. */
export const writeWorkbook = (given: object): Buffer =>
  execFileSync('python3', [join(import.meta.dirname, 'write-workbook.py')], { input: JSON.stringify(given), maxBuffer: 1 << 26 });
