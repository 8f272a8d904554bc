import type { StorageMark } from '../../services/pangu/core/storage-mark.ts';
import { useCommandTls } from '../security/command-tls.ts';
import { checkParts } from './check-parts.ts';
import type { StartContext } from './start-context.ts';

/**
 * A step of a local cluster's start: checks that the database, Nuwa and Temporal belong to the cluster's disks. `readMark` reads the storage mark
 * kept in Temporal, which names the storage that Temporal belongs to. Loads the clients lazily. Errors: PartsDiffer.
 */
export async function checkPartsMatch(
  { layout, shape, tls }: StartContext,
  { url, nuwa, readMark }: { url: string; nuwa: string[]; readMark: (() => Promise<StorageMark | undefined>) | undefined },
): Promise<void> {
  const [{ openDatabase }, { connectNuwa }, { openIdentity }] = await Promise.all([
    import('../../services/base/database.ts'),
    import('../../services/nuwa/client.ts'),
    import('../../services/zhongkui/client.ts'),
  ]);
  if (tls) await useCommandTls({ tls });
  const identity = await openIdentity(layout.adminKey, { watch: false });
  const database = openDatabase(url, { connectionsMax: 1 });
  const client = await connectNuwa({ addresses: nuwa, cluster: shape.name, creator: 'feitian up', identity });
  try {
    await checkParts(layout, shape, { db: database.db, nuwa: client, ...(readMark ? { temporal: { mark: await readMark() } } : {}) });
  } finally {
    await Promise.all([client.close(), database.close()]);
  }
}
