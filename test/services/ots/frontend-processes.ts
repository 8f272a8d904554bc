import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { migrateDatabase, openDatabase } from '../../../infra/database.ts';
import { freePort } from '../../../infra/setup/ports.ts';
import { createKey, ensureClusterKey } from '../../../services/access-keys/client.ts';
import { silentLogger as log } from '../../../services/base/log.ts';
import { NOBODY } from '../../../services/kuafu/guard-contract.ts';
import { joinCluster } from '../../../services/nuwa/client.ts';
import { withPostgres } from '../../helpers/postgres.ts';
import { type RoleProcess, startRoleProcess } from '../../helpers/role-process.ts';
import { plainClient } from './plain-client.ts';

/** What the role `ots` needs for calls on items: Postgres, Nuwa and an access key. Its frontends are processes that a test can kill. */
export async function withFrontendProcesses({ durable = false } = {}) {
  const [postgres, directory] = await Promise.all([withPostgres({ durable }), mkdtemp(join(tmpdir(), 'feitian-test-ots-'))]);
  const common = { cluster: 'local', listen: 'tcp://127.0.0.1:0', dataDir: directory, databaseUrl: postgres.url };
  const [nuwa] = await Promise.all([startRoleProcess('nuwa', { ...common, nuwa: [] }), migrateDatabase(postgres.url)]);
  const member = await joinCluster({ cluster: 'local', nuwa: [nuwa.address], creator: 'test', log });
  const { db, close } = openDatabase(postgres.url);
  const clusterKey = await ensureClusterKey(member.nuwa);
  const context = { db, cluster: 'local', clusterKey: () => clusterKey, log };
  const key = await createKey(
    context,
    { name: 'test', capabilities: [{ resource: 'ots://local/', operations: ['read', 'write', 'admin'] }] },
    NOBODY,
  );
  await member.leave();
  const stops: (() => Promise<unknown>)[] = [];
  return {
    postgres,
    db,
    directory,
    /** `start` runs it again at the same address. */
    async startFront() {
      const listen = `127.0.0.1:${await freePort()}`;
      const run = (): Promise<RoleProcess> => startRoleProcess('ots', { ...common, nuwa: [nuwa.address], endpoint: { listen } });
      const front = {
        ...plainClient(`http://${listen}`, key),
        process: await run(),
        async start(): Promise<void> {
          front.process = await run();
        },
      };
      stops.push(front.close, () => front.process.kill());
      return front;
    },
    async stop(): Promise<void> {
      await Promise.all([...stops, nuwa.kill, close].map((stop) => stop()));
      await postgres.stop();
      await rm(directory, { recursive: true, force: true });
    },
  };
}
