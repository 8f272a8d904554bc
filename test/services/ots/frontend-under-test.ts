import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { DynamoDBStreams } from '@aws-sdk/client-dynamodb-streams';
import { migrateDatabase } from '../../../infra/database.ts';
import type { FindKey } from '../../../services/access-keys/client.ts';
import { systemClock } from '../../../services/base/clock.ts';
import { silentLogger } from '../../../services/base/log.ts';
import type { Frontend } from '../../../services/ots/frontend.ts';
import { serveTables } from '../../../services/ots/http/server.ts';
import { RequestLimits } from '../../../services/ots/request-limits.ts';
import { openItemsDatabase, openStore } from '../../../services/ots/store/open-store.ts';
import { workHandlers } from '../../../services/ots/work/handlers.ts';
import type { OtsWorkKind } from '../../../services/ots/work-contract.ts';
import { parseCapability } from '../../../services/zhongkui/client.ts';
import { withPostgres } from '../../helpers/postgres.ts';

export const SECRET = 'secret';

/** The id of a key says what it may do: `admin` everything, and `carts.read` what `ots://local/carts:read` allows. */
const findKey: FindKey = async (accessKeyId) => {
  const right = accessKeyId === 'admin' ? ':read,write,admin' : /^\w*\.\w+$/.exec(accessKeyId)?.[0].replace('.', ':');
  return right === undefined
    ? undefined
    : { accessKeyId, name: accessKeyId, secret: SECRET, capabilities: [parseCapability(`ots://local/${right}`)] };
};

/** Amazon's own clients. They try only once, so that tests see every error. */
export function clientsOf(endpoint: string, accessKeyId = 'admin') {
  const settings = { endpoint, region: 'eu-west-1', credentials: { accessKeyId, secretAccessKey: SECRET }, maxAttempts: 1 };
  return { client: new DynamoDB(settings), streams: new DynamoDBStreams(settings) };
}

/** A frontend over a migrated database, without the rest of a cluster. `parts` adds other services, or another clock. */
export async function openFrontend(url: string, parts: Partial<Frontend> = {}, listen?: string) {
  const database = await openItemsDatabase(url);
  const store = openStore(database.db);
  const limits = new RequestLimits(store.db, systemClock, () => {});
  const front = { cluster: 'local', store, limits, log: silentLogger, nowMs: Date.now, wakeWork() {}, ...parts } as Frontend;
  const served = await serveTables({ frontend: front, findKey, listen });
  const clients = clientsOf(served.url);
  return {
    front,
    endpoint: served.url,
    ...clients,
    /** Does what a workflow would do. @returns the last step, with the items of all */
    async work(kind: OtsWorkKind, subject: { table?: string; task?: string }) {
      let [cursor, objects]: [string | undefined, number] = [undefined, 0];
      for (;;) {
        const step = await workHandlers(front).step({ kind, work: { user: 'test', ...subject }, cursor, stepMs: 50 }, undefined as never);
        cursor = step.cursor;
        objects += step.objects;
        if (step.done) return { ...step, objects };
      }
    },
    async close() {
      for (const each of Object.values(clients)) each.destroy();
      await served.stop();
      await database.close();
    },
  };
}

/** The same with a Postgres of its own. */
export async function withFrontend(parts: Partial<Frontend> = {}) {
  const postgres = await withPostgres();
  await migrateDatabase(postgres.url);
  const opened = await openFrontend(postgres.url, parts);
  return { ...opened, postgres, close: () => opened.close().finally(postgres.stop) };
}
export type FrontendUnderTest = Awaited<ReturnType<typeof withFrontend>>;
