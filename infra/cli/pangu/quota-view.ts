import type { Quota } from '../../../services/pangu/contract.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatBytes, formatCount, formatLimit } from '../../terminal/units.ts';

/** Formats Pangu's directory quotas: the files and bytes in use, each with its limit. `right` makes a right-aligned column. */
export function quotaTable(quotas: readonly Quota[]): string {
  return renderTable(
    [right('files'), right('of'), right('bytes'), right('of'), 'directory'],
    quotas.map(({ path, files, filesMax, bytes, bytesMax }) => [
      formatCount(files),
      formatLimit(filesMax, formatCount),
      formatBytes(bytes),
      formatLimit(bytesMax, formatBytes),
      path,
    ]),
  );
}
