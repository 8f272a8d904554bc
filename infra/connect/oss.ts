import type { ServiceClient } from '../../services/kuafu/contract.ts';
import { type BucketUsage, OSS_SERVICE, ossService } from '../../services/oss/contract.ts';
import { answerOn } from '../terminal/answer.ts';
import { inCluster, type Membership } from './cluster.ts';
import { renderTable, right } from '../terminal/table.ts';
import { formatBytes, formatCount } from '../terminal/units.ts';

export type Oss = ServiceClient<typeof ossService>;

export const ossOf = ({ cluster, kuafu }: Pick<Membership, 'kuafu'> & { cluster: { name: string } }): Oss =>
  kuafu.service(ossService, `nuwa://${cluster.name}/${OSS_SERVICE}/`);

/** Runs `use` with a client of the OSS admin service. */
export const withOss = <T>(dir: string, use: (oss: Oss, cluster: string) => Promise<T>): Promise<T> =>
  inCluster(dir, (member) => use(ossOf(member), member.cluster.name));

/** Wraps a command that needs the OSS admin service. */
export const onOss = answerOn<Oss>(({ dir }, use) => withOss(dir, use));

export function bucketTable(buckets: readonly BucketUsage[]): string {
  const limit = (max: number | null, format: (value: number) => string): string => (max === null ? 'any' : format(max));
  return renderTable(
    ['bucket', right('objects'), right('of'), right('bytes'), right('of'), 'versions', 'owner'],
    buckets.map(({ name, objects, objectsMax, bytes, bytesMax, versioning, owner }) => [
      name,
      formatCount(objects),
      limit(objectsMax, formatCount),
      formatBytes(bytes),
      limit(bytesMax, formatBytes),
      versioning === 'enabled' ? 'kept' : versioning,
      owner,
    ]),
  );
}
