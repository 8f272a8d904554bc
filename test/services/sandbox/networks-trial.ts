/**
 * Run by closed-networks.test.ts in a network namespace without any way out. Ranges for documentation stand in for the link-local ones. The namespace
 * has all addresses that are tried. Prints what each user reaches.
 */
import { execFileSync, spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { silentLogger } from '../../../services/base/log.ts';
import { runProgram } from '../../../services/base/run-program.ts';
import { type FirewallRules, openUserFirewall } from '../../../services/sandbox/client.ts';

const ADDRESSES = ['192.0.2.1', '192.0.2.2', '198.51.100.1', '2001:db8:1::1', '2001:db8:2::1'];
const USER = 60_000;
const commands = ['link set lo up', ...ADDRESSES.map((address) => `address add ${address} dev lo`)];
execFileSync('ip', ['-batch', '-'], { input: `${commands.join('\n')}\n` });

for (const port of [53, 80, 81]) {
  await once(createServer((socket) => socket.on('error', () => {}).end()).listen(port, '::'), 'listening');
  for (const address of ADDRESSES) {
    const socket = createSocket(address.includes(':') ? 'udp6' : 'udp4');
    socket.on('message', (message, from) => socket.send(message, from.port, from.address));
    await once(socket.bind(port, address), 'listening');
  }
}

/** Prints those of its arguments, each `protocol address port`, that answer. */
const PROBE = `
const { once } = require('node:events');
const answers = ([protocol, host, port]) => {
  if (protocol === 'tcp') return once(require('node:net').connect(port, host), 'connect');
  const socket = require('node:dgram').createSocket(host.includes(':') ? 'udp6' : 'udp4');
  return new Promise((resolve, reject) => socket.on('message', resolve).send('?', port, host, (error) => error && reject(error)));
};
const tries = process.argv.slice(1).map((target) => answers(target.split(' ')).then(() => target, () => []));
Promise.all(tries).then((reached) => process.stdout.write(JSON.stringify(reached.flat()), () => process.exit()));`;

async function reached(uid: number, gid: number, targets: string[]): Promise<string[]> {
  const { stdout } = await runProgram(process.execPath, ['-e', PROBE, ...targets], { uid, gid, cwd: '/', timeoutMs: 60_000 });
  return JSON.parse(stdout);
}

/** Whether a sandboxed server answers a client that calls from a closed network. */
async function answersFrom(localAddress: string): Promise<boolean> {
  const server = `require('node:net').createServer((socket) => socket.end('hello', () => process.exit())).listen(8080, () => console.log())`;
  const child = spawn(process.execPath, ['-e', server], { uid: USER, gid: USER, cwd: '/' });
  await once(child.stdout, 'data');
  const answer = await text(connect({ host: '198.51.100.1', port: 8080, localAddress, signal: AbortSignal.timeout(20_000) })).catch(
    () => '',
  );
  child.kill();
  return answer === 'hello';
}

const { rules, targets } = JSON.parse(process.argv[2]!) as { rules: FirewallRules; targets: string[] };
await openUserFirewall({ directory: '/', users: { first: USER, count: 1 }, ...rules, log: silentLogger });
console.log(
  JSON.stringify({
    user: await reached(USER, USER + 1, targets),
    group: await reached(0, USER, targets),
    other: await reached(USER + 1, USER + 1, targets),
    answers: await answersFrom('192.0.2.1'),
  }),
);
process.exit();
