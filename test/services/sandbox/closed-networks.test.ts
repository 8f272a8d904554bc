/** These tests send nothing to a link-local or metadata address. They read the rules, or close other networks in a namespace of their own. */
import { BlockList } from 'node:net';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { firewallRulesOf } from '../../../infra/roles/closed-addresses.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { runProgram } from '../../../services/base/run-program.ts';
import { firewallScriptOf } from '../../../services/ecs/core/firewall.ts';
import type { FirewallRules } from '../../../services/sandbox/client.ts';
import { METADATA_NETWORKS } from '../../../services/sandbox/contract.ts';
import { lacksFirewall } from './connect-as.ts';

const PLAIN = { cluster: 'c', dataDir: '', listen: '', nuwa: [], useSandbox: true };
const SECURE = { ...PLAIN, isSecure: true };

test('a secure Tubo closes the metadata services, except what the operator opens', async () => {
  const rules = await firewallRulesOf(SECURE, { openAddresses: ['169.254.169.254:80', '[fd00:ec2::254]:80'] }, silentLogger);
  expect(rules.closedNetworks).toEqual(expect.arrayContaining(['169.254.0.0/16', 'fe80::/10', 'fd00:ec2::254', '100.100.100.200']));
  expect(rules.open).toEqual([
    { host: '169.254.169.254', ports: '80' },
    { host: 'fd00:ec2::254', ports: '80' },
  ]);
  for (const bad of ['169.254.169.254', 'metadata.internal:80', '169.254.999.1:80'])
    await expect(firewallRulesOf(SECURE, { openAddresses: [bad] }, silentLogger)).rejects.toThrow('write an IP address');
});

test.skipIf(lacksFirewall())('so does a Tubo that only has a sandbox', async () => {
  expect(await firewallRulesOf(PLAIN, {}, silentLogger)).toEqual({ closed: [], closedNetworks: METADATA_NETWORKS, open: [] });
});

test('a Tubo without a firewall says what stays open', async () => {
  const warnings: unknown[] = [];
  const log = Object.assign(Object.create(silentLogger), { warn: (fields: unknown) => warnings.push(fields) });
  expect(await firewallRulesOf(SECURE, { closedAddresses: ['none'] }, log)).toEqual({ closed: [] });
  expect(warnings).toEqual([{ problem: 'FEITIAN_CLOSED_ADDRESSES is none', effect: expect.stringContaining('metadata service') }]);
});

test("a guest's own rules refuse every metadata service", () => {
  const script = firewallScriptOf({ address: '10.99.0.2', hosts: [], ports: [], reaches: [], links: [] });
  const refused = new BlockList();
  for (const [, address, prefix = '32'] of script.matchAll(/ip daddr ([\d.]+)(?:\/(\d+))? jump refuse/g))
    refused.addSubnet(address!, Number(prefix));
  const ipv4 = METADATA_NETWORKS.filter((network) => !network.includes(':'));
  expect(ipv4.filter((network) => !refused.check(network.split('/')[0]!))).toEqual([]);
  expect(script).toContain('meta nfproto ipv6 drop');
});

test.skipIf(lacksFirewall())('the kernel lets only DNS, replies and opened ports into a closed network', { timeout: 120_000 }, async () => {
  const rules: FirewallRules = {
    closedNetworks: ['192.0.2.0/24', '2001:db8:1::/48'],
    open: [{ host: '192.0.2.2', ports: '80-81' }],
    closed: [{ host: '192.0.2.0/24', ports: '81' }],
  };
  const inside = ['192.0.2.1', '192.0.2.2', '2001:db8:1::1', '::ffff:192.0.2.1'];
  const outside = ['198.51.100.1', '2001:db8:2::1'];
  const targetsOf = (addresses: string[], ports: number[]): string[] =>
    addresses.flatMap((address) => ports.flatMap((port) => [`tcp ${address} ${port}`, `udp ${address} ${port}`]));
  const targets = targetsOf([...inside, ...outside], [53, 80, 81]);
  const allowed = [...targetsOf(inside, [53]), 'tcp 192.0.2.2 80', ...targetsOf(outside, [53, 80, 81])];
  const expected = targets.filter((target) => allowed.includes(target));

  const trial = fileURLToPath(new URL('networks-trial.ts', import.meta.url));
  const command = ['--net', process.execPath, '--import', 'tsx', trial, JSON.stringify({ rules, targets })];
  const { stdout } = await runProgram('unshare', command, { timeoutMs: 110_000 });
  expect(JSON.parse(stdout)).toEqual({ user: expected, group: expected, other: targets, answers: true });
});
