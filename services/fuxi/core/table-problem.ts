import type { InputFormat } from '../../datasets/contract.ts';
import type { TableOptions } from '../contract.ts';

/**
 * Checks the `table` options (how to parse CSV or JSON) of a pipe in a job document, and returns the problem, if any. `others`: the options of an
 * earlier pipe to the same input, or `'none'` if there is no such pipe.
 */
export function tableProblem(
  { kind }: InputFormat,
  table: TableOptions | undefined,
  others: TableOptions | undefined | 'none',
): string | undefined {
  if (table && kind !== 'csv' && kind !== 'json') return 'says how "csv" or "json" is read; add such a "format"';
  if (table && kind === 'json' && Object.keys(table).some((key) => key !== 'types' && key !== 'encoding'))
    return 'can have "types" and "encoding" for "json"';
  if (others === 'none' || JSON.stringify(others) === JSON.stringify(table)) return undefined;
  return 'differs from that of another pipe; all files of an input are one table';
}
