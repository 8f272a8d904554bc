import fc from 'fast-check';
import { expect, test } from 'vitest';
import { fitsCluster } from '../../../../services/hosts/core/compatibility.ts';
import { planUpgrade, previousRelease, settled } from '../../../../services/hosts/core/upgrade-plan.ts';
import type { HostVersion, Release, UpgradeRecord } from '../../../../services/hosts/upgrade-contract.ts';

const OPTIONS = { to: 'new', check: false, irreversible: false, force: false };

const releaseOf = (id: string, more: Partial<Release> = {}): Release => ({
  id,
  platform: 'linux-x64-glibc',
  nodeMin: '20.9',
  formats: { pangu: { writes: 1, reads: 1 } },
  temporal: ['1.8.0'],
  postgresMajor: 18,
  ...more,
});
const hostOf = (name: string, more: Partial<HostVersion> = {}): HostVersion => ({
  name,
  isControl: true,
  release: releaseOf('old'),
  temporal: '1.8.0',
  node: '20.20.2',
  copies: ['new'],
  problems: [],
  isRestarting: false,
  ...more,
});

test.each<[string, Partial<Release>, Partial<HostVersion>?]>([
  ['installed for linux-arm64-glibc', { platform: 'linux-arm64-glibc' }],
  ['Install Node 20.100 or newer', { nodeMin: '20.100' }],
  ['format of Postgres 18', { postgresMajor: 17 }],
  ['cannot run Temporal 1.9', { temporal: ['1.8.0', '1.10.0'] }],
  ['cannot read pangu data in format 1', { formats: {} }],
  ['add --irreversible', { formats: { pangu: { writes: 2, reads: 2 } } }],
  ['a is not healthy', {}, { problems: ['gate is starting'] }],
  ['still in the trial', {}, { trial: { step: { run: 'r', number: 1 }, state: 'open', timeoutMs: 1, instances: [] } }],
])('an upgrade is refused with "%s"', (text, release, host) => {
  const facts = { hosts: [hostOf('a', host)], target: releaseOf('new', release), written: { formats: {} } };
  expect(planUpgrade(facts, OPTIONS)).toEqual({ refusals: [expect.stringContaining(text)] });
});

test('broken hosts go back first, and control hosts before the others', () => {
  const hosts = [hostOf('a', { isControl: false }), hostOf('b'), hostOf('c', { problems: ['gate is starting'] })];
  const plan = planUpgrade({ hosts, target: releaseOf('new'), written: { formats: {} } }, { ...OPTIONS, to: 'previous' });
  expect(plan).toMatchObject({ steps: [{ task: { kind: 'migrate' } }, { host: 'c' }, { host: 'b' }, { host: 'a' }] });
});

test('the previous release is the last on which all hosts agreed', () => {
  let record: UpgradeRecord = { written: { formats: {} } };
  const found = ['aa', 'ba', 'bb', 'bb', 'cb', 'bb', 'aa'].map((releases) => {
    record = settled(record, [...releases]);
    return previousRelease(record, [...releases]);
  });
  expect(found).toEqual([undefined, 'a', 'a', 'a', 'b', 'a', 'b']);
});

test('in any series of interrupted upgrades, no host starts on data that it cannot read, and no safe upgrade is refused', () => {
  const attempt = fc.record({
    writes: fc.integer({ min: 1, max: 3 }),
    ahead: fc.nat(1),
    oldest: fc.constantFrom(8, 8, 9, 10),
    span: fc.nat(3),
    stopsAfter: fc.nat(20),
  });
  const minor = (version: string): number => Number(version.split('.')[1]);
  const property = fc.property(fc.integer({ min: 1, max: 12 }), fc.array(attempt, { maxLength: 8 }), (count, attempts) => {
    const hosts = Array.from({ length: count }, (_, i) => hostOf(`h${i}`, { isControl: i < 3 }));
    const data = { format: 1, schema: 8, served: 8 };
    for (const { writes, ahead, oldest, span, stopsAfter } of attempts) {
      const temporal = Array.from({ length: span + 1 }, (_, i) => `1.${oldest + i}.${ahead}`);
      const target = releaseOf([writes, ahead, oldest, span].join(), { formats: { pangu: { writes, reads: writes + ahead } }, temporal });
      const facts = { hosts, target, written: { formats: { pangu: data.format }, temporal: `1.${data.served}` } };
      const plan = planUpgrade(facts, { ...OPTIONS, irreversible: true });
      const isSafe = writes + ahead >= data.format && oldest + span >= data.served && hosts.every((host) => minor(host.temporal) >= oldest);
      expect('steps' in plan).toBe(isSafe);
      if ('refusals' in plan) continue;
      const losesWayBack = hosts.some(
        ({ release }) => release.formats.pangu!.reads < writes || minor(release.temporal.at(-1)!) < oldest + span,
      );
      if (losesWayBack) expect(planUpgrade(facts, OPTIONS)).toHaveProperty('refusals');

      let isMigrated = false;
      for (const step of plan.steps.slice(0, stopsAfter)) {
        if (step.kind === 'task') {
          isMigrated ||= step.task.kind === 'migrate';
          if (step.task.kind === 'schema') data.schema = Math.max(data.schema, minor(step.task.temporal));
        } else {
          const host = hosts.find(({ name }) => name === step.host)!;
          expect(step.from).toEqual({ release: host.release.id, temporal: host.temporal });
          expect(isMigrated || host.release.id === target.id).toBe(true);
          expect(plan.checks.find((check) => check.hosts?.includes(host.name))?.task).toMatchObject({
            temporal: expect.arrayContaining([step.to.temporal]),
          });
          expect(temporal).toContain(step.to.temporal);
          expect([0, 1]).toContain(minor(step.to.temporal) - minor(host.temporal));
          Object.assign(host, { release: target, temporal: step.to.temporal });
          data.format = Math.max(data.format, writes);
          data.served = Math.max(data.served, minor(host.temporal));
        }
        expect(hosts.filter((host) => ![0, 1].includes(data.schema - minor(host.temporal)))).toEqual([]);
      }
      if (stopsAfter >= plan.steps.length)
        expect(hosts.filter((host) => host.release.id !== target.id || host.temporal !== temporal.at(-1))).toEqual([]);
    }
  });
  fc.assert(property, { numRuns: 300 });
});

test('a host joins only with a release that fits what an unfinished upgrade has written', () => {
  const fits = (pangu: number, temporal?: string): boolean => fitsCluster({ formats: { pangu }, temporal }, releaseOf('a'));
  expect([fits(0), fits(1, '1.8'), fits(2, '1.8'), fits(1, '1.7'), fits(1, '1.9')]).toEqual([true, true, false, false, false]);
});
