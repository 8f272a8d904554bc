import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { fuxiMasterService } from '../../../services/fuxi/master-contract.ts';
import { storedLeases } from '../../../services/fuxi/slots-contract.ts';
import { secretsClient } from '../../../services/secrets/client.ts';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { startCountingServer } from '../../helpers/counting-server.ts';
import { eventually } from '../../helpers/eventually.ts';
import { startOutsideDatabase } from '../../helpers/outside-databases.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';
import { shortJobs } from '../../helpers/short-jobs.ts';
import { feitian } from '../../infra/feitian.ts';

const SLOTS = 2;

let cluster: TestCluster;
const { start, run } = shortJobs(() => cluster);
const fuxiMaster = () => cluster.kuafu.service(fuxiMasterService, 'nuwa://local/fuxi-master/');
const setConnection = (name: string, url?: string) =>
  secretsClient(cluster.kuafu, 'local').setConnection({ group: 'default', name, url, slots: SLOTS });
const leases = async () => (await cluster.nuwa.list(storedLeases.path)).children.map((node) => storedLeases.read(node)![1]);

beforeAll(async () => {
  cluster = await openCluster({ nodes: 2, cpuPerNode: 4, together: false });
  await setConnection('crm');
});
afterAll(() => cluster?.stop());

async function restart(role: string, node?: string): Promise<void> {
  const { pid } = await cluster.cluster.kill(role, node);
  await cluster.cluster.awaitRestart(role, node, pid!);
}

async function expectFreeSlots(name: string): Promise<void> {
  const resources = { cpu: 1, memoryMiB: 1, slots: { [`default/${name}`]: SLOTS } };
  const request = { user: 'test', quotaGroup: 'default', priority: 5, tasks: [{ name, want: SLOTS + 1, resources }] };
  await eventually(async () => expect((await fuxiMaster().forecast(request)).tasks).toMatchObject([{ now: SLOTS }]));
}

/** Cancels and terminates jobs while they are connected, and kills FuxiMaster twice. @returns the ids of those jobs */
async function disturb(isConnected: () => boolean): Promise<string[]> {
  const stopped: string[] = [];
  for (const [round, how] of (['cancel', 'terminate', 'terminate', 'cancel'] as const).entries()) {
    const victim = await eventually(async () => {
      const holders = (await leases()).map(({ taskWorkflowId }) => taskWorkflowId);
      expect(holders.length > 0 && isConnected() && !holders.some((id) => stopped.includes(id))).toBe(true);
      return holders[0]!;
    });
    stopped.push(victim);
    await Promise.all([cluster.temporal.workflow.getHandle(victim)[how](), round >= 2 && restart('fuxi-master')]);
  }
  return stopped;
}

test('a server sees no more connections than slots, while jobs are cancelled and terminated and FuxiMaster is killed', async () => {
  const server = await startCountingServer();
  const random = seededRandom(RUN_SEED);
  const jobs = await Promise.all(
    Array.from({ length: 10 }, (_, i) => {
      const size = i % 3 === 0 ? { instances: SLOTS, gang: true } : { instances: 1 + random.int(4) };
      return start({ call: { run: { command: server.command }, uses: ['crm'], grace: '2s', ...size } });
    }),
  );
  const stopped = await disturb(() => server.open() > 0);
  const dismissing = setInterval(server.dismiss, 300);
  await Promise.all(jobs.map((job) => stopped.includes(job.workflowId) || job.result())).finally(() => clearInterval(dismissing));
  expect(server.peak()).toBe(SLOTS);
  await expectFreeSlots('crm');
});

test('Postgres sees no more sessions than slots under the same faults, although the stopped reads are blocked in the server', async () => {
  const database = await startOutsideDatabase('postgres');
  const admin = await database.connect();
  onTestFinished(() => admin.end().then(database.stop));
  await admin.query('create table orders as select generate_series(1, 1000) as id; select pg_advisory_lock(1)');
  await setConnection('shop', database.url);
  const input = { connection: 'shop', query: 'select id from orders, pg_advisory_xact_lock_shared(1)' };
  const jobs = await Promise.all(Array.from({ length: 8 }, () => start({ orders: { input, run: { sql: 'select count(*) from input' } } })));
  let [peak, blocked, isSampling] = [0, 0, true];
  const sample = async (): Promise<void> => {
    for (; isSampling; await delay(5)) {
      const sessions = await admin.query(
        "select wait_event from pg_stat_activity where usename = 'app' and backend_type = 'client backend'",
      );
      peak = Math.max(peak, sessions.length);
      blocked = sessions.filter(({ wait_event }) => wait_event === 'advisory').length;
    }
  };
  const work = async (): Promise<void> => {
    const stopped = await disturb(() => blocked === SLOTS);
    await admin.query('select pg_advisory_unlock(1)');
    await Promise.all(jobs.map((job) => stopped.includes(job.workflowId) || job.result()));
  };
  await Promise.all([sample(), work().finally(() => (isSampling = false))]);
  expect(peak).toBe(SLOTS);
  await expectFreeSlots('shop');
});

test("a module's connection ends before its slot is free", async () => {
  const server = await startCountingServer();
  const code = `import { connect } from 'node:net';
    export default { run: () => new Promise((done) => {
      const socket = connect(${server.port}, '127.0.0.1').once('data', () => socket.unref().write('x', () => done()));
    }) };`;
  await cluster.pangu.writeFile('/connect.mjs', code);
  await Promise.all([1, 2, 3, 4, 5].map(() => run({ call: { run: { module: 'pangu://local/connect.mjs#default' }, uses: ['crm'] } })));
  await expectFreeSlots('crm');
  await expect.poll(server.total).toBe(5);
  expect(server.peak()).toBeLessThanOrEqual(SLOTS);
});

test('`fuxi why` names the holder, and the slots of a killed Tubo come back', async () => {
  const server = await startCountingServer();
  const tasks = { call: { run: { command: server.command }, uses: ['crm'], instances: SLOTS } };
  const holder = await start(tasks);
  await expect.poll(server.open).toBe(SLOTS);
  const waiter = await start(tasks);
  await expect
    .poll(async () => (await feitian(['fuxi', 'why', waiter.workflowId, '--dir', cluster.dir])).stdout)
    .toBe(`call: needs a slot of the connection crm (2 of 2 in use)\n  ${holder.workflowId} holds 2 of crm\n`);
  await waiter.cancel();
  await restart('tubo', (await leases())[0]!.container.split('.')[0]);
  await eventually(() => expect(server.total() > SLOTS && server.open()).toBe(SLOTS));
  server.dismiss();
  await holder.result();
  expect(server.peak()).toBe(SLOTS);
  await expectFreeSlots('crm');
});
