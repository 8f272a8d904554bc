import { VARCHAR } from '@duckdb/node-api';
import type { Answer } from './answer.ts';
import { PostgresError } from './postgres-error.ts';
import { postgresTypeOf } from './postgres-types.ts';
import type { OutputColumn } from './result-values.ts';

const TEXT = postgresTypeOf(VARCHAR);

/**
 * Converts a result to the columns that were described to the client at prepare time. The client decodes rows by those, but tables and files may have
 * changed since. Errors: PostgresError if the client would misread the result.
 */
export async function asDescribed(answer: Answer, described: readonly OutputColumn[]): Promise<Answer> {
  const { columns, rows, copy } = answer;
  if (copy) return answer;
  const isSame = ({ type }: OutputColumn, i: number): boolean => type === described[i]!.type;
  // The column of an untyped parameter is described as text, which accepts any type.
  const fits = (column: OutputColumn, i: number): boolean => isSame(column, i) || described[i]!.type === TEXT;
  // A column name that contains a parameter (`$1`) may differ from the described one.
  const isRenamed = ({ name }: OutputColumn, i: number): boolean => name !== described[i]!.name && !/\$\d/.test(name);
  if (columns.length === described.length && columns.every(fits) && !columns.some(isRenamed))
    return { ...answer, columns: columns.map((column, i) => (isSame(column, i) ? column : asText(column))) };
  await rows.close();
  // Drivers recognise this message and routine, and prepare the statement again.
  throw new PostgresError('featureNotSupported', 'cached plan must not change result type', {
    routine: 'RevalidateCachedQuery',
    detail: 'A table has changed since the statement was prepared, or a large file has a value of another type than its samples.',
  });
}

const asText = (column: OutputColumn): OutputColumn => ({ ...column, type: TEXT, binary: (value, to) => to.text(column.text(value)) });
