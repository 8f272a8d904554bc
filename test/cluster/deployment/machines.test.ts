/** Follows docs/roles-by-hand.md on five hosts with systemd. Then each one is restarted, switched off and lost, and at the end everything is removed. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { chmod, cp, mkdtemp, readFile } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'vitest';
import { freePort } from '../../../infra/setup/ports.ts';
import { ensureTemporalCli } from '../../../infra/setup/temporal.ts';
import { temporalCommand } from '../../../infra/temporal-server/dev-server.ts';
import { joinSockets } from '../../../services/base/join-sockets.ts';
import { createHostBridge } from '../../helpers/host-bridge.ts';
import { canCreateHosts } from '../../helpers/hosts.ts';
import { withPostgres } from '../../helpers/postgres.ts';
import { lacks, lacksRoot } from '../../helpers/requirements.ts';
import { writeSmallApp } from '../../helpers/small-app.ts';
import { SteadyRequests } from '../../helpers/steady-requests.ts';
import { ip } from '../../helpers/test-host.ts';
import { until } from '../../services/rds/hosts.ts';
import { ask } from '../../services/router/ask.ts';
import { SystemdHost } from './systemd-host.ts';

const SERVERS = '10.77.0.100';
/** Short enough that the run ends only if the processes renew their tokens. */
const TOKEN_MINUTES = 5;

async function blocksOf(title: string): Promise<string[]> {
  const page = await readFile(new URL('../../../docs/roles-by-hand.md', import.meta.url), 'utf8');
  const section = page.split(/^## /m).find((each) => each.startsWith(title))!;
  return [...section.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, block]) => block!);
}

/** Temporal at the address of the page, and Postgres at a socket that all hosts see. */
async function startServers(place: string, bridge: string) {
  ip('address', 'add', `${SERVERS}/24`, 'dev', bridge);
  const [grpc, ui, http, metrics] = await Promise.all(Array.from({ length: 4 }, freePort));
  const ports = { grpc: grpc!, ui: ui!, http: http!, metrics: metrics! };
  const { command, args } = await temporalCommand((await ensureTemporalCli()).path, join(place, 'temporal.db'), 'default', ports);
  const [temporal, postgres] = [spawn(command, args, { stdio: 'ignore' }), await withPostgres()];
  // Temporal's development server works only at 127.0.0.1.
  createServer((near) => joinSockets(near, connect(grpc!, '127.0.0.1'), (side) => side.destroy())).listen(7233, SERVERS);
  const stop = async (): Promise<void> => {
    temporal.kill('SIGKILL');
    await postgres.stop();
  };
  return { databaseUrl: postgres.url, stop };
}

test.skipIf(lacksRoot() || lacks('network namespaces', canCreateHosts()))(
  'five hosts follow docs/roles-by-hand.md',
  { timeout: 3_600_000 },
  async () => {
    const place = await mkdtemp(join(tmpdir(), 'feitian-five-'));
    const bridge = createHostBridge(place);
    const servers = await startServers(place, bridge.name);
    const machines = [1, 2, 3, 4, 5].map((number) => new SystemdHost(number, place, bridge.name));
    try {
      await Promise.all(machines.map((machine) => machine.boot()));
      await play(machines, place, servers.databaseUrl);
    } catch (error) {
      for (const { dir, number } of machines) await cp(join(dir, 'log'), join(tmpdir(), `feitian-test-m${number}.log`)).catch(() => {});
      console.log(`the logs are in ${join(tmpdir(), 'feitian-test-m*.log')}`);
      throw error;
    } finally {
      await servers.stop();
      await bridge.remove();
    }
  },
);

async function play(machines: SystemdHost[], place: string, databaseUrl: string): Promise<void> {
  const startedMs = performance.now();
  const step = (what: string): void => console.log(`${((performance.now() - startedMs) / 1_000).toFixed(0).padStart(4)} s  ${what}`);
  const [variables, keys, zhongkui, nuwa, masters, node, use] = (await blocksOf('Five hosts')) as [string, ...string[]];
  const type = (machine: SystemdHost, ...blocks: (string | undefined)[]) =>
    machine.type([variables.replace(/postgres:\S+/, `'${databaseUrl}'`), ...blocks].join('\n'));
  const [first] = machines as [SystemdHost];

  step('the page');
  await type(first, keys!.replace('key roles', `key roles --ttl ${TOKEN_MINUTES}m`));
  const tokensEndMs = performance.now() + TOKEN_MINUTES * 60_000;
  for (const machine of machines) {
    await machine.type(`cp -a ${first.dir}/var/lib/feitian/out/. /etc/feitian`);
    await type(machine, machine === first ? zhongkui : '', machine.number <= 3 ? nuwa : masters, node);
  }
  const isWhole = (status: string): boolean =>
    /m5 /.test(status) &&
    !/Start it|no answer|does not run|unknown/.test(status) &&
    status.match(/^(nuwa|router|pangu-master|pangu-chunk|zhongkui) /gm)?.length === 13;
  await until('all processes', async () => isWhole(await type(first, use)), 240_000);

  // The administrator's own key is renewed once an hour, which is too seldom for these tokens. A second copy of the directory lets commands run while m1 is off.
  const admin = join(place, 'admin');
  await type(
    first,
    `cp -a /var/lib/feitian/admin ${admin}; feitian key roles --dir ${admin} --out ${admin}/out; feitian cluster-file --dir ${admin}`,
  );
  await chmod(admin, 0o700);
  const feitian = (at: SystemdHost, args: string) => at.type(`feitian ${args} --dir ${admin}`);
  // A host that is lost during a rollout holds that up for minutes.
  const isCalm = async () => JSON.parse(await feitian(first, 'dayu status hello --json')).rollout.state !== 'running';
  const untilWhole = () => until('a whole cluster', async () => isWhole(await feitian(first, 'status')) && (await isCalm()), 240_000);
  const instances = async (at: SystemdHost) =>
    JSON.parse(await feitian(at, 'dayu ps --json')) as { node: string; pid: number; state: string }[];
  const healthy = async (at: SystemdHost) => (await instances(at)).filter(({ state }) => state === 'healthy');

  step('an app, and a file');
  await feitian(first, `app push ${await writeSmallApp(join(place, 'app'))}`);
  await feitian(first, 'app scale hello 5');
  await feitian(first, `fs put ${place}/app/server.js /kept`);

  step('each Tubo is restarted');
  const before = await healthy(first);
  const requests = new SteadyRequests('10.77.0.5:8000');
  for (const machine of machines) await machine.type('systemctl restart feitian-tubo');
  await untilWhole();
  assert.deepEqual(
    (await healthy(first)).map(({ pid }) => pid),
    before.map(({ pid }) => pid),
  );

  step('m2 is switched off');
  assert.deepEqual(await machines[1]!.powerOff(), []);
  await requests.stop();
  assert.deepEqual(requests.failures, []);
  await machines[1]!.boot();
  await untilWhole();

  for (const lost of machines) {
    step(`m${lost.number} loses its power`);
    const other = machines[lost.number % machines.length]!;
    lost.losePower();
    await until('the status', async () => (await feitian(other, 'status')).includes(`m${lost.number} has no pangu-chunk and no tubo`));
    await until('five instances', async () => (await healthy(other)).length === 5);
    assert.equal((await ask(`10.77.0.${lost.number === 5 ? 4 : 5}:8000`)).status, 200);
    assert.match(await feitian(other, 'fs cat /kept'), /createServer/);
    await lost.boot();
    await untilWhole();
  }

  step('the router of m4 hangs');
  const pidOfRouter = () => machines[3]!.type('systemctl show -p MainPID --value feitian-router');
  const hung = await pidOfRouter();
  process.kill(Number(hung), 'SIGSTOP');
  await until(
    'another router',
    async () => ![hung, '0\n'].includes(await pidOfRouter()) && (await ask('10.77.0.4:8000')).status === 200,
    180_000,
  );

  await until('the end of the first tokens', async () => performance.now() > tokensEndMs + 60_000, 10 * 60_000);
  await untilWhole();
  await feitian(first, 'app env hello AFTER=renewal');
  assert.equal((await machines[4]!.type('systemctl show -p NRestarts --value feitian-tubo feitian-router')).replaceAll(/\s/g, ''), '00');

  step('everything is removed');
  const [remove] = await blocksOf('Remove everything');
  for (const machine of machines) {
    await machine.type(remove!);
    assert.equal(await machine.type('find /etc/feitian /var/lib/feitian /etc/systemd/system/feitian* -mindepth 1 2>/dev/null || true'), '');
  }

  step('a local cluster, through a reboot');
  const local = '--dir /var/lib/feitian/local';
  await first.type(`feitian up ${local} --together --nodes 1 --nuwa-servers 1 --no-monitoring --systemd --install
    systemctl daemon-reload && systemctl enable --now feitian-cluster-local && feitian fs mkdir /before ${local}`);
  assert.deepEqual(await first.powerOff(), []);
  await first.boot();
  await until('the local cluster', async () => (await first.type(`feitian fs ls / ${local}`)).includes('before'));
  await first.type(`systemctl disable --now feitian-cluster-local && feitian down --delete-data ${local}`);
  for (const machine of machines) assert.deepEqual(await machine.powerOff(), []);
  step('done');
}
