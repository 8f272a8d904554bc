import { SqlError } from '../contract.ts';
import { type FileFormat, formatOfName } from '../core/format-of-name.ts';
import type { Source } from './open-source.ts';

/** The common format of a table's files. Only a catalogue table has `columns`, and it is always Parquet. Errors: InputCorrupt if formats differ. */
export function formatOf({ name: path, files, columns }: Pick<Source, 'name' | 'files' | 'columns'>): FileFormat {
  if (columns) return 'parquet';
  const formats = new Set(files.map((file) => formatOfName(file.path)));
  if (formats.size === 1) return [...formats][0]!;
  throw new SqlError(
    'InputCorrupt',
    `${path} has files of several formats (${[...formats].sort().join(', ')}); name those of one, such as *.csv`,
  );
}
