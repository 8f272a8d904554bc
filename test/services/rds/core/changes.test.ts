import { describe, expect, test } from 'vitest';
import { changeableSettingsOf, changedParameterNames, stayingNodes } from '../../../../services/rds/core/change.ts';
import { chooseNodes } from '../../../../services/rds/core/choose-nodes.ts';
import { restoredDraft, sourceOf } from '../../../../services/rds/core/new-database.ts';
import { passwordOf } from '../../../../services/rds/passwords.ts';
import { shop } from './records.ts';

const DOCUMENT = { database: 'shop', user: 'ann' };

describe('nodes', () => {
  const node = (id: string, rack: string, usedMiB = 0, hasCapacity = true) => ({ id, rack, usedMiB, hasCapacity });
  const size = { cpu: 1, memoryMiB: 512 };

  test('are chosen in other racks first, then by what they have free', () => {
    const nodes = [node('a', 'r1'), node('b', 'r1'), node('c', 'r2', 900), node('d', 'r2', 100), node('e', 'r3', 0, false)];
    expect(chooseNodes(nodes, { staying: [], leaving: [], instances: 3, ...size })).toEqual(['a', 'd', 'b']);
  });

  test('replace one that leaves in its own rack, and never by itself', () => {
    const nodes = [node('a', 'r1'), node('b', 'r2'), node('c', 'r3'), node('d', 'r1'), node('e', 'r3', 900)];
    const wanted = { staying: ['a', 'b'], leaving: ['c'], instances: 3, ...size };
    expect(chooseNodes(nodes, wanted)).toEqual(['e']);
    expect(() => chooseNodes(nodes.slice(0, 3), wanted)).toThrow('1 more node needed, 0 found');
  });

  test('that are down lose their instance first, and the primary last', () => {
    const staying = (instances: number) => stayingNodes(shop(), { ...DOCUMENT, instances }, { primary: 'c', up: ['b', 'c'] });
    expect([staying(2), staying(1)]).toEqual([['b', 'c'], ['c']]);
  });
});

test('more memory changes the buffers, unless a parameter sets them', () => {
  const changed = (database = shop()) => changedParameterNames(database, changeableSettingsOf(database, { memoryMiB: 1_024 }));
  expect(changed()).toEqual(['shared_buffers', 'effective_cache_size']);
  expect(changed(shop({ parameters: { shared_buffers: '1GB' } }))).toEqual(['effective_cache_size']);
});

describe('a user', () => {
  test('who is added again does not get the old password', () => {
    const password = (revision: number) =>
      passwordOf('key', changeableSettingsOf(shop({ revision }), { users: { report: 'read' } }), 'report');
    expect(password(5)).not.toBe(password(7));
  });

  test('may have the name of a property of objects', () => {
    expect(() => changeableSettingsOf(shop(), { newPasswords: ['constructor'] })).toThrow('shop has no user constructor');
  });

  test('who owns the database cannot be removed', () => {
    expect(() => changeableSettingsOf(shop(), { users: { shop: null } })).toThrow('owns the database');
  });
});

describe('a restore', () => {
  test('comes from the database that had the name at that time', () => {
    const all = [shop({ id: 'new', createdAtMs: 2_000 }), shop({ id: 'old' }), shop({ state: 'creating', createdAtMs: 2_200 })];
    expect([1_500, 2_500, 'latest' as const].map((moment) => sourceOf(all, 'shop', moment).id)).toEqual(['old', 'new', 'new']);
    expect(sourceOf(all, 'old', 'latest').id).toBe('old');
  });

  test('keeps the port only under the same name, and has the version of the backup', () => {
    const draft = (database: string) => restoredDraft({ ...DOCUMENT, database, from: 'shop', to: 'latest' }, shop(), 17);
    expect(draft('shop')).toMatchObject({ port: 15_000, version: 17, instances: 3 });
    expect([draft('copy').port, Object.keys(draft('copy').users)]).toEqual([undefined, ['copy']]);
  });
});
