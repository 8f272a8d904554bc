/**
 * Run by network.test.ts in a network namespace without any way out. It is the node, and has all addresses that are tried. The guest is one more namespace.
 * Prints what the guest reaches.
 */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { silentLogger } from '../../../../services/base/log.ts';
import { BRIDGE, Network } from '../../../../services/ecs/keeper/network.ts';
import { childOf, Sandbox } from '../../../../services/ecs/keeper/sandbox.ts';
import { openUserFirewall } from '../../../../services/sandbox/client.ts';
import { FIREWALL_GROUP } from '../../../../services/sandbox/contract.ts';

const OWN = {
  public: '203.0.113.5',
  cluster: '203.0.113.6',
  private: '192.168.7.1',
  shared: '100.64.7.1',
  machine: '10.99.0.6',
};
const TARGETS = { ...OWN, node: '10.0.2.2', gateway: '10.99.0.1' };
const commands = ['link set lo up', ...Object.values(OWN).map((address) => `address add ${address}/32 dev lo`)];
execFileSync('ip', ['-batch', '-'], { input: `${commands.join('\n')}\n` });
for (const port of [80, 81]) await once(createServer((socket) => socket.on('error', () => {}).end()).listen(port, '0.0.0.0'), 'listening');

const facts = { address: '10.99.0.2', hosts: [OWN.cluster], ports: [], reaches: [], links: [] };
const users = { first: 60_000, count: 1 };
process.env[FIREWALL_GROUP] = `${users.first}`;
const sandbox = await Sandbox.open();
const network = await Network.open(sandbox, facts);
const holder = sandbox.start(['unshare', '--net', 'sh', '-c', 'echo $$; read -r _']);
const [inside] = await once(holder.process.stdout, 'data');
const guest = await childOf(holder.process.pid!);
await sandbox.run(['ip', '-batch', '-'], `link add name one master ${BRIDGE} up type veth peer name two netns ${Number(inside)}\n`);
await sandbox.run(['ip', '-batch', '-'], 'address add 10.99.0.2/30 dev two\nlink set two up\nroute add default via 10.99.0.1\n', guest);

async function reached(port: number): Promise<string[]> {
  const tries = Object.entries(TARGETS).map(([name, address]) => `timeout 20 bash -c ': </dev/tcp/${address}/${port}' && echo ${name}`);
  return (await text(sandbox.start(['sh', '-c', tries.join('\n')], guest).process.stdout)).split('\n').filter(Boolean);
}

const withoutRules = await reached(80);
const reaches = ['192.168.7.0/24', '127.0.0.1'].map((each) => ({ network: each, port: 80 }));
await network.applyFirewall({ ...facts, reaches, links: [{ address: TARGETS.machine, port: 80, keeperPort: 81 }] });
const [withRules, otherPort] = [await reached(80), await reached(81)];
await network.applyFirewall({ ...facts, reaches: [{ network: '0.0.0.0/0', port: 80 }] });
const withAll = await reached(80);
await network.applyFirewall({ ...facts, reaches });
await openUserFirewall({ directory: '/', users, closed: [{ host: '127.0.0.0/8', ports: '80' }], log: silentLogger });
console.log(JSON.stringify({ withoutRules, withRules, otherPort, withAll, closedByNode: await reached(80) }));
await sandbox.close();
process.exit();
