/** Lets lineage list the buckets of connections. Pangu's masters don't use this, so a publication never waits for a bucket. */
import { setMaxListeners } from 'node:events';
import { hasCode, reasonOf } from '../../services/base/errors.ts';
import type { OutsideObjects } from '../../services/connections/objects-contract.ts';
import { findOutsideObjects } from '../../services/datasets/client.ts';
import { splitAtKey } from '../../services/datasets/core/object-path.ts';
import { LineageError } from '../../services/lineage/contract.ts';
import type { Storage } from '../../services/lineage/storage-contract.ts';
import { objectContentVersion } from '../../services/oss/files-contract.ts';
import { hiddenFileMatcher, lineageStorage } from './lineage-storage.ts';

/** A snapshot holds a connection to Postgres, and somebody waits for its answer. */
const PAGE_MS = 5_000;
const SNAPSHOT_MS = 30_000;

export const storageWithBuckets = (objects: Pick<OutsideObjects, 'list'>): Storage => ({
  ...lineageStorage,
  createBucketLister() {
    const signal = AbortSignal.timeout(SNAPSHOT_MS);
    setMaxListeners(0, signal);
    // An unreachable bucket is not asked again for each day of a job.
    const outages = new Map<string, unknown>();
    return async (source) => {
      const [{ root }, isHidden] = [splitAtKey(source.pattern), hiddenFileMatcher(source)];
      try {
        if (outages.has(root)) throw outages.get(root);
        const found = await findOutsideObjects(objects, source.pattern, { timeoutMs: PAGE_MS, signal });
        return found.filter(({ path }) => !isHidden(path)).map((object) => [object.path, objectContentVersion(object)]);
      } catch (error) {
        if (!hasCode(error, 'BucketRefused')) outages.set(root, error);
        throw new LineageError('NotListed', `${source.pattern} can't be listed: ${signal.aborted ? 'it takes too long' : reasonOf(error)}`);
      }
    };
  },
});
