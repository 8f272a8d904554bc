/**
 * Run by network.test.ts in a network namespace without any way out. It is one computer, and runs itself in another namespace as a second one. A guest, which is
 * one more namespace, moves between them. Prints what this computer and the guest reach.
 */
import { execFileSync, spawn } from 'node:child_process';
import { on, once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { Bridge, ip } from '../../../../services/ecs/bridge/bridge.ts';
import { GUEST_MAC } from '../../../../services/ecs/core/addresses.ts';
import { BRIDGE, Network } from '../../../../services/ecs/keeper/network.ts';
import { childOf, Sandbox } from '../../../../services/ecs/keeper/sandbox.ts';

const [HERE, THERE, MACHINE, OWN] = ['192.168.7.1', '192.168.7.2', '10.99.0.2', '10.99.240.1'];
const ECHO = `for (const port of [80, 81]) require('net').createServer((s) => s.on('error', () => {}).pipe(s)).listen(port, console.log)`;

async function openBridge(address: string, host: string, other: string): Promise<Bridge> {
  const bridge = await Bridge.open(address, host);
  await bridge.connect([other]);
  return bridge;
}
async function joinWire(host: string): Promise<void> {
  for (const command of ['link set lo up', `address add ${host}/24 dev wire`, 'link set wire up']) await ip(command);
}

if (process.argv[2] === 'second') {
  console.log();
  await once(process.stdin, 'data');
  await joinWire(THERE);
  console.log((await openBridge('10.99.240.2', THERE, HERE)).sandbox.pid);
  await once(process.stdin, 'end');
  process.exit();
}

const second = spawn('unshare', ['--net', process.execPath, ...process.execArgv, process.argv[1]!, 'second'], {
  stdio: ['pipe', 'pipe', 'inherit'],
  env: { ...process.env, NO_COLOR: '1', FORCE_COLOR: '0' },
});
await once(second.stdout, 'data');
await ip(`link add name wire type veth peer name wire netns ${second.pid}`);
await joinWire(HERE);
second.stdin.write('\n');
const far = Number(await once(second.stdout, 'data'));

const refusal = (): Promise<unknown> => Bridge.open(OWN, HERE).catch((error) => error.reason);
await ip('route add 10.0.0.0/8 dev wire');
const withRoute = await refusal();
await ip('route delete 10.0.0.0/8');
let near = await openBridge(OWN, HERE, THERE);
const twice = await refusal();

const facts = { address: MACHINE, hosts: [], reaches: [], links: [], ports: [{ port: 80, from: ['nodes'] }] };
const [source, target] = [await Sandbox.open(), await Sandbox.open()];
const [before, after] = [await Network.open(source, facts), await Network.open(target, facts)];
const holder = source.start(['unshare', '--net', process.execPath, '-e', ECHO]);
await once(holder.process.stdout, 'data');
const guest = await childOf(holder.process.pid!);
await ip(`link add name one netns ${source.pid} type veth peer name two address ${GUEST_MAC} netns ${guest}`);
await source.run(['ip', 'link', 'set', 'one', 'master', BRIDGE, 'up']);
await source.run(['ip', '-batch', '-'], `address add ${MACHINE}/30 dev two\nlink set two up\nroute add default via 10.99.0.1\n`, guest);
await before.plug(MACHINE, near.sandbox.pid);

/** Whether a text of many packets comes back, or the error. */
async function echo(socket: Socket): Promise<unknown> {
  const signal = AbortSignal.timeout(20_000);
  if (socket.errored) return (socket.errored as NodeJS.ErrnoException).code;
  let missing = 100_000;
  socket.write('x'.repeat(missing));
  try {
    for await (const [data] of on(socket, 'data', { signal })) if ((missing -= data.length) === 0) return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code;
  }
}

// A late acknowledgement can cause the reset before the next text is sent.
const lasting = connect(80, MACHINE).on('error', () => {});
const [open, closed] = [await echo(lasting), await echo(connect(81, MACHINE))];
await once(createServer((socket) => socket.destroy()).listen(80, OWN), 'listening');
const fromGuest = await source.run(['timeout', '20', 'bash', '-c', `: </dev/tcp/${OWN}/80`], '', guest).catch((error) => error.reason);

await before.plug(MACHINE, undefined);
execFileSync('nsenter', [`--target=${source.pid}`, '--net', 'ip', 'link', 'set', 'one', 'netns', String(target.pid)]);
await target.run(['ip', 'link', 'set', 'one', 'master', BRIDGE, 'up']);
await after.plug(MACHINE, far);
const moved = await echo(lasting);

await near.close();
const devicesLeft = JSON.parse(await ip('-json link')).map(({ ifname }: { ifname: string }) => ifname);
near = await openBridge(OWN, HERE, THERE);
const restarted = await echo(lasting);

await after.applyFirewall({ ...facts, ports: [] });
const denied = await echo(lasting);

console.log(JSON.stringify({ withRoute, twice, open, closed, fromGuest, moved, devicesLeft, restarted, denied }));
await Promise.all([near.close(), source.close(), target.close()]);
process.exit();
