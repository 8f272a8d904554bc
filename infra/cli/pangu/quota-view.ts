import type { Quota } from '../../../services/pangu/contract.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatBytes, formatCount } from '../../terminal/units.ts';

export function quotaTable(quotas: readonly Quota[]): string {
  const limit = (max: number | null, format: (value: number) => string): string => (max === null ? 'any' : format(max));
  return renderTable(
    [right('files'), right('of'), right('bytes'), right('of'), 'directory'],
    quotas.map(({ path, files, filesMax, bytes, bytesMax }) => [
      formatCount(files),
      limit(filesMax, formatCount),
      formatBytes(bytes),
      limit(bytesMax, formatBytes),
      path,
    ]),
  );
}
