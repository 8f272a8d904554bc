import { createFindKey } from '../../../../services/access-keys/client.ts';
import { secretOf } from '../../../../services/access-keys/secret.ts';
import { accessKeys } from '../../../../services/access-keys/tables.ts';
import { silentLogger } from '../../../../services/base/log.ts';
import { icebergHandler } from '../../../../services/odps/client.ts';
import { serveS3 } from '../../../../services/oss/http/server.ts';
import { openStore } from '../../../../services/oss/store/open-store.ts';
import { type EngineUnderTest, startEngine } from '../engine/engine-under-test.ts';

export interface CatalogueUnderTest extends EngineUnderTest {
  /** Endpoint for S3 clients. */
  endpoint: string;
  /** URI of the catalogue. */
  uri: string;
  /** Secret of the access keys `ann`, who may read all tables, and `bob`, who may read the table `small`. */
  secretOf(name: string): string;
}

const CLUSTER_KEY = Buffer.from('key of the cluster');
const READABLE = { ann: '', bob: 'tables/small' };

/** Tables of SQL, with object storage that lets other engines read them. */
export async function openCatalogue(): Promise<CatalogueUnderTest> {
  const odps = await startEngine();
  const { db, pangu } = odps;
  for (const [name, tables] of Object.entries(READABLE)) {
    const capabilities = [{ resource: `odps://test/${tables}`, operations: ['read' as const, 'write' as const] }];
    await db.insert(accessKeys).values({ id: name, name, capabilities });
  }
  const store = openStore({ db, pangu });
  const server = await serveS3({
    ...{ store, tables: { iceberg: icebergHandler, db, pangu }, findKey: createFindKey(db, () => CLUSTER_KEY) },
    ...{ domains: [], region: 'local', cluster: 'test', log: silentLogger },
  });
  return {
    ...odps,
    endpoint: server.endpoint,
    uri: `${server.endpoint}/iceberg_tables`,
    secretOf: (name) => secretOf(name, CLUSTER_KEY),
    async stop() {
      await server.stop();
      await store.close();
      await odps.stop();
    },
  };
}
