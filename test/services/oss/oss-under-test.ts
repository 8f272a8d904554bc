import { S3Client, type S3ClientConfig } from '@aws-sdk/client-s3';
import { sql } from 'drizzle-orm';
import type { KeyHolder } from '../../../services/access-keys/client.ts';
import { type Logger, silentLogger } from '../../../services/base/log.ts';
import { serveS3 } from '../../../services/oss/http/server.ts';
import type { ObjectStore } from '../../../services/oss/store-contract.ts';
import { withStore } from './store/store-under-test.ts';

export type Key = KeyHolder & { readonly secret: string };

export interface OssUnderTest {
  readonly endpoint: string;
  readonly store: ObjectStore;
  /** It may do everything. */
  readonly root: Key;
  /** Keys that the server knows, by their ids. */
  readonly keys: Map<string, Key>;
  /** A client with the root key. */
  client(config?: S3ClientConfig): S3Client;
  /** Forgets all buckets, whatever is in them. */
  reset(): Promise<void>;
  changeOwner(bucket: string, owner: string): Promise<void>;
  stop(): Promise<void>;
}

export interface OssOptions {
  /** @default none */
  domains?: readonly string[];
  /** @default none */
  log?: Logger;
}

export const REGION = 'us-east-1';

/** Object storage over a small Pangu cluster, all in this process. */
export async function startOss({ domains = [], log = silentLogger }: OssOptions = {}): Promise<OssUnderTest> {
  const { store, db, stop } = await withStore();
  const root: Key = {
    accessKeyId: 'root',
    secret: 'root-secret',
    name: 'root',
    capabilities: [{ resource: 'oss://test/', operations: ['read', 'write', 'admin'] }],
  };
  const keys = new Map([[root.accessKeyId, root]]);
  const server = await serveS3({
    store,
    findKey: async (id) => keys.get(id),
    listen: '127.0.0.1:0',
    domains,
    region: REGION,
    cluster: 'test',
    log,
  });
  const clients: S3Client[] = [];
  /** The store caches buckets briefly; a change makes it read them again. */
  const forget = (bucket: string): Promise<void> => store.changeBucket(bucket, {}).catch(() => {});
  return {
    endpoint: server.endpoint,
    store,
    root,
    keys,
    client: (config) => {
      const credentials = { accessKeyId: root.accessKeyId, secretAccessKey: root.secret };
      const client = new S3Client({ endpoint: server.endpoint, region: REGION, forcePathStyle: true, credentials, ...config });
      clients.push(client);
      return client;
    },
    reset: async () => {
      const all = await store.buckets();
      await db.execute(sql`truncate oss.buckets cascade`);
      for (const { name } of all) await forget(name);
      // Their files are deleted soon. Packs go on.
      await db.execute(
        sql`update oss.files set reference_count = 0, live_bytes = 0, touched_at = now() - interval '1 day' where not is_pack`,
      );
    },
    changeOwner: async (bucket, owner) => {
      await db.execute(sql`update oss.buckets set owner = ${owner} where name = ${bucket}`);
      await forget(bucket);
    },
    stop: async () => {
      for (const client of clients) client.destroy();
      await server.stop();
      await stop();
    },
  };
}
