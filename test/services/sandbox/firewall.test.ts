import { cp, mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, describe, expect, test } from 'vitest';
import { describeIsolation, hiddenTemporal, hideTemporal, probeIsolation, removeFirewall } from '../../../infra/cluster/sandbox.ts';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import { closedAddressesOf } from '../../../infra/roles/closed-addresses.ts';
import { silentLogger as log } from '../../../services/base/log.ts';
import { openServiceUsers, openUserFirewall } from '../../../services/sandbox/client.ts';
import { lacksFirewall, listen, reachableAs } from './connect-as.ts';

const layout = clusterLayoutOf(await mkdtemp(join(tmpdir(), 'feitian-test-firewall-')));
const directory = layout.dataOf('tubo', 'n1');
await mkdir(directory, { recursive: true });
afterAll(async () => {
  await removeFirewall(layout);
  await rm(layout.dir, { recursive: true });
});

test('a Tubo closes the external servers that it knows, and what is listed', () => {
  const open = { cluster: 'c', dataDir: '', listen: '', nuwa: [], useSandbox: true };
  const config = { ...open, isSecure: true, temporal: { address: 't', namespace: 'n' }, databaseUrl: 'postgres://u:p@a,[fd00::1]:5433/d' };
  const closed = closedAddressesOf(config, ['10.0.0.0/24:9090-9093']).map(({ host, ports }) => `${host} ${ports}`);
  expect(closed).toEqual(expect.arrayContaining(['t 7233', 't 7243', 'a 5432', 'fd00::1 5433', '10.0.0.0/24 9090-9093']));
  expect([closedAddressesOf(config, ['none']), closedAddressesOf(open, [])]).toEqual([[], []]);
  for (const bad of ['a', 'a:0', 'a:9-8', 'a:70000', 'a;b:1']) expect(() => closedAddressesOf(config, [bad])).toThrow('write HOST:PORT');
  expect(() => closedAddressesOf(open, ['a:1'])).toThrow('needs --secure');
});

test('a cluster in a private directory says that its sandbox is off', async () => {
  const lines = describeIsolation(await probeIsolation(clusterLayoutOf(directory)));
  expect(lines[0]).toMatch(/^the sandbox is off, because (it needs|.* is closed to them)/);
});

test('applications keep their users, and a copy of their node gets others', async () => {
  const claims = join(layout.dir, 'claims');
  const uidsIn = async (path: string, names: string[]) => Promise.all(names.map((await openServiceUsers(path, claims)).uidOf));
  const [a, b] = await uidsIn(directory, ['a', 'b', 'a']);
  expect(await uidsIn(directory, ['b', 'a'])).toEqual([b, a]);
  await cp(directory, `${directory}-copy`, { recursive: true });
  expect(new Set([a, b, ...(await uidsIn(`${directory}-copy`, ['a', 'b']))]).size).toBe(4);
});

describe.skipIf(lacksFirewall())('the kernel', () => {
  test('refuses exactly the closed addresses, to exactly the users and groups of the range', async () => {
    const { first } = (await openServiceUsers(directory)).range;
    const ports = (await Promise.all([listen(), listen()])).map(({ port }) => `${port}`);
    const all = ['127.0.0.1', '127.0.1.1'].flatMap((ip) => ports.map((port) => `${ip}:${port}`));
    const rule = fc.record({ host: fc.constantFrom('localhost', '127.0.0.1', '127.0.1.0/24'), ports: fc.constantFrom(...ports) });
    const property = fc.asyncProperty(fc.array(rule, { maxLength: 3 }), fc.nat(3), fc.nat(3), async (closed, uid, gid) => {
      await (await openUserFirewall({ directory, users: { first: first + 1, count: 2 }, closed, log }))?.detach();
      const rules = [uid, gid].some((id) => id === 1 || id === 2) ? closed : [];
      const isOpen = (address: string): boolean =>
        !rules.some(({ host, ports }) => address.endsWith(`:${ports}`) && (!host.includes('/') || address.startsWith('127.0.1.')));
      expect(await reachableAs({ uid: first + uid, gid: first + gid }, all)).toEqual(all.filter(isOpen));
    });
    await fc.assert(property, { numRuns: 15 });
  });

  test('forgets the rules of a killed Tubo when another gets its users, or its cluster stops', async () => {
    const users = (await openServiceUsers(directory)).range;
    const [one, two] = [(await listen()).port, (await listen()).port];
    const leave = async (directory: string, port: number) =>
      (await openUserFirewall({ directory, users, closed: [{ host: 'localhost', ports: `${port}` }], log }))!.detach();
    const reachable = () => reachableAs({ uid: users.first, gid: users.first }, [`127.0.0.1:${one}`, `127.0.0.1:${two}`]);
    await leave(layout.dir, one);
    await leave(directory, two);
    expect(await reachable()).toEqual([`127.0.0.1:${one}`]);
    await removeFirewall(layout);
    expect(await reachable()).toHaveLength(2);
  });

  test("lets only root reach a port that opens at Temporal's address", async () => {
    await hideTemporal(layout);
    const { host, runAs } = hiddenTemporal(layout);
    const { port } = await listen(host);
    const addresses = [`${host}:${port}`, `::ffff:${host}:${port}`];
    expect(await reachableAs({ uid: 65_534, gid: 65_534 }, addresses)).toEqual([]);
    expect(await reachableAs({ uid: 0, gid: 0 }, addresses)).toContain(addresses[0]);
    expect(await reachableAs(runAs, [`127.0.0.1:${port}`])).toHaveLength(1);
  });
});
