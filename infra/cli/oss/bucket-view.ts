import type { BucketUsage } from '../../../services/oss/contract.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatBytes, formatCount, formatLimit } from '../../terminal/units.ts';

/** Lists buckets with their usage. Each column `of` is the quota for the column before it. */
export function bucketTable(buckets: readonly BucketUsage[]): string {
  return renderTable(
    ['bucket', right('objects'), right('of'), right('bytes'), right('of'), 'versions', 'owner'],
    buckets.map(({ name, objects, objectsMax, bytes, bytesMax, versioning, owner }) => [
      name,
      formatCount(objects),
      formatLimit(objectsMax, formatCount),
      formatBytes(bytes),
      formatLimit(bytesMax, formatBytes),
      versioning === 'enabled' ? 'kept' : versioning,
      owner,
    ]),
  );
}
