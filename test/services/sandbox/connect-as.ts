import { once } from 'node:events';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { runProgram, type UserIds } from '../../../services/base/run-program.ts';
import { firewallProblem } from '../../../services/sandbox/client.ts';
import { lacks, lacksRoot } from '../../helpers/requirements.ts';

const hasFirewall = (await firewallProblem()) === undefined;
export const lacksFirewall = (): boolean => lacksRoot() || lacks('nftables', hasFirewall);

/** A command that prints those of the addresses, each `host:port`, that accept a connection. */
export const connectCommand = (addresses: readonly string[]): string[] => [
  ...['bash', '-c', 'for a; do (: <"/dev/tcp/$(sed -E "s,:([0-9]+)$,/\\1," <<<$a)") 2>/dev/null && echo $a; done; true', 'bash'],
  ...addresses,
];

export async function reachableAs(ids: UserIds, addresses: readonly string[]): Promise<string[]> {
  const { stdout } = await runProgram('bash', connectCommand(addresses).slice(1), { ...ids, cwd: '/', timeoutMs: 60_000 });
  return stdout.split('\n').filter(Boolean);
}

export async function listen(host = '0.0.0.0'): Promise<{ server: Server; port: number }> {
  const server = createServer((socket) => socket.on('error', () => {}).end())
    .listen(0, host)
    .unref();
  await once(server, 'listening');
  return { server, port: (server.address() as AddressInfo).port };
}
