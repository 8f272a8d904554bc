import { describe, expect, test } from 'vitest';
import { freeAddress, gatewayOf, isNetwork } from '../../../../services/ecs/core/addresses.ts';
import { hasRule, linkName, linksOf, overlappingRules, withoutNames, withRule } from '../../../../services/ecs/core/rules.ts';
import { createSchema, ruleSchema } from '../../../../services/ecs/work-contract.ts';
import { guestOf } from './records.ts';

const none = { ports: [], reaches: [] };

describe('rules', () => {
  test.each([{ from: 'web' }, { from: 'outside', routerPort: 8080 }, { to: '10.1.0.0/16' }])('add and end %o, also twice', (who) => {
    const rule = { port: 80, ...who };
    const added = withRule(none, { ...rule, allow: true });
    expect([hasRule(none, rule), hasRule(added, rule), hasRule(added, { ...rule, port: 81 })]).toEqual([false, true, false]);
    expect(withRule(added, { ...rule, allow: true })).toEqual(added);
    expect(withRule(added, { ...rule, allow: false })).toEqual(none);
  });

  test('for one port are independent', () => {
    const both = withRule(withRule(none, { allow: true, port: 80, from: 'web' }), {
      allow: true,
      port: 80,
      from: 'outside',
      routerPort: 8080,
    });
    expect(withRule(both, { allow: false, port: 80, from: 'outside' }).ports).toEqual([{ port: 80, from: ['web'] }]);
    expect(withoutNames(both.ports, ['web'])).toEqual([{ port: 80, from: [], routerPort: 8080 }]);
  });

  test('name guests or groups, and a port at the router is not open to guests', () => {
    const ports = [
      { port: 22, from: [], routerPort: 10_000 },
      { port: 5432, from: ['web'] },
    ];
    const all = [guestOf('db', { ports }), guestOf('web-1', { group: 'web' }), guestOf('web-x')];
    expect(all.map((each) => linksOf(each, all).map(linkName))).toEqual([[], ['db:5432'], []]);
  });
});

test('the end of a rule finds the others that keep its port open', () => {
  const reaches = ['10.1.0.0/16', '10.1.2.3', '10.2.0.0/16'].map((network) => ({ network, port: 80 }));
  const db = guestOf('db', { ports: [{ port: 80, from: ['web', 'web-1', 'app'] }], reaches });
  const all = [guestOf('web-1', { group: 'web' }), guestOf('app')];
  expect(['web', 'web-1', 'app'].map((from) => overlappingRules(db, { port: 80, from }, all))).toEqual([
    ['web-1 db:80'],
    ['web db:80'],
    [],
  ]);
  expect(reaches.map(({ network: to }) => overlappingRules(db, { port: 80, to }, all))).toEqual([
    ['db 10.1.2.3:80'],
    ['db 10.1.0.0/16:80'],
    [],
  ]);
});

test('each guest gets a network of its own', () => {
  const taken = new Set<string>();
  for (let i = 0; i < 65; i++) taken.add(freeAddress(taken));
  expect([...taken].slice(-2).map((address) => [gatewayOf(address), address])).toEqual([
    ['10.99.0.253', '10.99.0.254'],
    ['10.99.1.1', '10.99.1.2'],
  ]);
});

describe('documents', () => {
  test('refuse the address of a guest, which would lead into the network of the node', () => {
    const isTaken = (to: string) => ruleSchema.safeParse({ machine: 'dev', allow: true, port: 80, to }).success;
    expect(['10.99.0.6', '10.99.3.0/24', '10.98.0.6', '10.0.0.0/8'].map(isTaken)).toEqual([false, false, true, true]);
  });

  test.each(['10.0.0.1 accept', '10.0.0.1\n', '010.0.0.1', '10.0.0.256', '10.0.0.0/33', '10.0.0', 'example.org'])(
    'refuse the network %j',
    (to) => {
      expect(isNetwork(to)).toBe(false);
      expect(ruleSchema.safeParse({ machine: 'dev', allow: true, port: 80, to }).success).toBe(false);
    },
  );

  test.each(['ssh-ed25519 AAAAC3 a\nssh-rsa AAAAB3', 'command="x" ssh-rsa AAAAB3', '-----BEGIN OPENSSH PRIVATE KEY-----'])(
    'refuse the key %j',
    (key) => {
      expect(createSchema.safeParse({ machine: 'dev', image: 'debian', keys: [key] }).success).toBe(false);
    },
  );
});
