import { fileURLToPath } from 'node:url';
import { COLUMNS_KEY } from '../core/columns/merge-columns.ts';
import { TEXT_PATTERNS } from '../core/columns/text-patterns.ts';

/** Tells the Python package where the code is that converts a function's result, and its settings (python/notebook.py). */
export const PYTHON_CONVERSION = {
  directory: fileURLToPath(new URL('./python', import.meta.url)),
  metadataKey: COLUMNS_KEY,
  textPatterns: TEXT_PATTERNS,
};
