/** Runs in a network namespace of its own: a router, an instance on its host, and one on another host. Prints the name of each check that passed. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { silentLogger as log } from '../../../services/base/log.ts';
import { ROUTES_PATH } from '../../../services/dayu/contract.ts';
import { bypassChains } from '../../../services/router/bypass/rules.ts';
import { routeServices } from '../../../services/router/server.ts';
import { openUserFirewall, writeTable } from '../../../services/sandbox/client.ts';
import { eventually } from '../../helpers/eventually.ts';
import { Registry } from './registry.ts';

const [NEAR, FAR, PORT, INSTANCE_PORT, USER] = ['10.9.0.1', '10.9.0.2', 15_000, 20_000, 4_321];
const sh = (script: string, uid = 0): string => execFileSync('bash', ['-ec', script], { encoding: 'utf8', stdio: 'pipe', cwd: '/', uid });

/** It greets with its name, and then echoes. */
async function startInstance(name: string, ...unshare: string[]): Promise<number> {
  const program = `process.stdin.on('end', process.exit).resume();
    net.createServer((s) => s.on('error', () => {}).pipe(s).write('${name}')).listen(${INSTANCE_PORT}, console.log)`;
  const child = spawn('unshare', [...unshare, process.execPath, '-e', program]);
  await once(child.stdout, 'data');
  return child.pid!;
}

sh('ip link set lo up');
const [, farPid] = await Promise.all([startInstance(NEAR), startInstance(FAR, '--net')]);
const onFar = (command: string): string => sh(`nsenter -t ${farPid} -n ${command}`);
sh(`ip link add near up type veth peer name far netns ${farPid}; ip address add ${NEAR}/24 dev near`);
sh('echo 1 > /proc/sys/net/ipv4/conf/all/rp_filter');
onFar(`ip address add ${FAR}/24 dev far`);
onFar('ip link set far up');

const registry = new Registry();
const pathOf = (host: string): string => `/services/rds-shop-primary/${host}`;
const attributes = { application: 'rds-shop', role: 'primary', primary: true };
const promote = (host: string) =>
  registry.set(pathOf(host), JSON.stringify({ address: `tcp://${host}:${INSTANCE_PORT}`, node: host, pid: 1, attributes }));
const rules = (): string => sh('nft list ruleset');
const leadsTo = (host: string) => eventually(() => assert.ok(rules().includes(`dnat ip to ${host}`)), 20_000);
const dial = (host = '127.0.0.1'): Socket => connect(PORT, host).on('error', () => {});
const read = async (socket: Socket): Promise<string> => String((await once(socket, 'data', { signal: AbortSignal.timeout(20_000) }))[0]);
const ended = (...sockets: Socket[]) => eventually(() => assert.ok(sockets.every(({ destroyed }) => destroyed)), 20_000);
const farIsIdle = () => eventually(() => assert.equal(onFar('ss -Htn state established'), ''), 20_000);

async function bypassed(instance: string, host?: string): Promise<Socket> {
  const socket = dial(host);
  assert.equal(await read(socket), instance);
  assert.equal(sh(`ss -Htn sport = :${PORT} and dport = :${socket.localPort}`), '');
  return socket;
}

async function echoes(socket: Socket): Promise<void> {
  const expected = socket.bytesRead + 1_000_000;
  socket.write(Buffer.alloc(1_000_000));
  await eventually(() => assert.equal(socket.bytesRead, expected), 20_000);
}

const to = { source: NEAR, host: FAR, port: INSTANCE_PORT };
const many = Array.from({ length: 300 }, (_, i) => ({ port: PORT + 2 * i, to, state: 'open' as const }));
await writeTable('/killed', 'router', bypassChains(['127.0.0.1'], many));
const orphan = await bypassed(FAR);
assert.match(rules(), /15000 expires/);
sh(`nft flush set ${sh('nft list tables').trim().replace('table ', '')} leased`);
orphan.write('late');
await assert.rejects(read(dial()), /ECONNREFUSED/);
await delay(200);
assert.equal(orphan.bytesRead, FAR.length);
console.log('rules without a lease pass nothing');

await registry.set(`${ROUTES_PATH}/rds-shop/ports`, JSON.stringify({ primary: PORT }));
const router = await routeServices(registry, { listen: '0.0.0.0:0', bypassDirectory: '/router', waitMs: 60_000, log });
await ended(orphan);
await eventually(() => assert.equal(rules(), ''));
await farIsIdle();
console.log('a router cleans up after a killed one');

await promote(FAR);
await leadsTo(FAR);
const clients = await Promise.all(['127.0.0.1', '::ffff:127.0.0.1', NEAR].map((host) => bypassed(FAR, host)));
await Promise.all(clients.map(echoes));
console.log('clients reach another host');

for (const [closed, answer] of [
  [{ host: FAR, ports: '1-65535' }, FAR],
  [{ host: 'localhost', ports: `${PORT}` }, ''],
] as const) {
  const firewall = await openUserFirewall({ directory: '/tubo', users: { first: USER, count: 2 }, closed: [closed], log });
  assert.equal(sh(`timeout 20 head -c ${FAR.length} < /dev/tcp/127.0.0.1/${PORT} || true`, USER), answer);
  await firewall!.remove();
}
console.log("the sandbox's firewall sees the router's address");

registry.delete(pathOf(FAR));
await eventually(() => assert.doesNotMatch(rules(), /dnat ip to/));
await Promise.all(clients.map(echoes));
const waiting = dial();
await once(waiting, 'connect');
onFar('nft "table ip cut { chain in { type filter hook input priority 0; drop; }; }"');
await promote(NEAR);
assert.equal(await read(waiting), NEAR);
await ended(...clients);
await leadsTo(NEAR);
await echoes(waiting);
console.log('a failover ends the connections to a silent host, and serves those that waited');

const flushed = await bypassed(NEAR);
sh(`nft delete ${sh('nft list tables')}`);
await ended(flushed);
await leadsTo(NEAR);
console.log('rules that were removed come back');

const last = await bypassed(NEAR);
await router.stop();
await ended(last);
assert.equal(rules(), '');
console.log('a router that stops leaves nothing');
process.exit(0);
