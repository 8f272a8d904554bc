import type { InputFormat } from '../../../datasets/contract.ts';
import type { TableOptions } from '../../contract.ts';

/** Returns the problem, if any, with a pipe's `table` (parsing) options. `others`: those of an earlier pipe to the same input, or `'none'`. */
export function tableProblem(
  { kind }: InputFormat,
  table: TableOptions | undefined,
  others: TableOptions | undefined | 'none',
): string | undefined {
  const isLineEncoding = kind === 'lines' && Object.keys(table ?? {}).every((key) => key === 'encoding');
  if (table && kind !== 'csv' && kind !== 'json' && !isLineEncoding) return 'says how "csv" or "json" is read; add such a "format"';
  if (table && kind === 'json' && Object.keys(table).some((key) => key !== 'types' && key !== 'encoding'))
    return 'can have "types" and "encoding" for "json"';
  if (others === 'none' || JSON.stringify(others) === JSON.stringify(table)) return undefined;
  return 'differs from that of another pipe; all files of an input are one table';
}
