import { expect, test } from 'vitest';
import { buildMismatchFindings, servesReads } from '../../../../services/rds/core/build-mismatch.ts';
import { waitReasonFor } from '../../../../services/rds/core/goals.ts';
import type { BuildRecord, Inventory } from '../../../../services/rds/keeper-contract.ts';
import { primary, shop, standby } from './records.ts';

const buildWith = (more: Partial<Inventory>): BuildRecord => ({
  bin: '/usr/bin',
  version: '18.6',
  inventory: {
    extensions: [],
    missingExtensions: [],
    collations: [],
    subscriptions: [],
    logicalSlots: [],
    physicalSlots: [],
    unloggedTables: [],
    ...more,
  },
});
const SAME = buildWith({ collations: [{ name: '"de-x-icu"', recorded: '153.80', actual: '153.80' }] });
const OTHER = buildWith({ collations: [{ name: '"de-x-icu"', recorded: '153.80', actual: '153.121' }] });
const LACKING = buildWith({ missingExtensions: ['postgis'] });

test('a standby serves reads unless its build is known not to fit', () => {
  expect([undefined, SAME, OTHER, LACKING].map((build) => servesReads(build?.inventory))).toEqual([true, true, false, false]);
});

test('status names each build that does not fit, and subscriptions that ran with it', () => {
  const instances = [
    primary({ build: SAME, doubtfulSubscriptions: ['orders'] }),
    standby('b', { build: OTHER }),
    standby('c', { build: LACKING }),
  ];
  expect(buildMismatchFindings(shop(), instances).map(({ problem }) => problem)).toEqual([
    expect.stringContaining('the subscription orders ran on a before'),
    expect.stringContaining('on b has another version of the collation "de-x-icu", so it serves no reads'),
    expect.stringContaining('on c lacks the extension postgis'),
  ]);
});

test('a workflow waits without a limit while a primary rebuilds indexes', () => {
  const instances = [standby('a'), standby('b', { state: 'upgrading', build: OTHER })];
  expect(waitReasonFor({ kind: 'ready', nodes: ['a', 'b'] }, shop(), instances)).toMatchObject({ isDataWork: true });
});
