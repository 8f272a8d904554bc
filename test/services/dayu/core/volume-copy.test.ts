import { describe, expect, test } from 'vitest';
import {
  type CopiedFile,
  isSameContent,
  type Manifest,
  nextCopyName,
  packsOf,
  reusableBlocks,
} from '../../../../services/dayu/core/volume-copy.ts';

const fileOf = (path: string, pack: string, bytes = 100): CopiedFile => ({
  ...{ kind: 'file', path, mode: 0o644, bytes, modifiedAtMs: 5_000, changedAtMs: 5_000 },
  blocks: [{ hash: `${path} in ${pack}`, pack, offset: 0, bytes }],
});
const manifestOf = (packs: Record<string, number>, ...entries: CopiedFile[]): Manifest => ({
  beganAtMs: 10_000,
  packs: Object.entries(packs).map(([name, bytes]) => ({ name, bytes })),
  entries,
});

test('the names of copies sort by age, and each generation has its own', () => {
  expect(nextCopyName(1, undefined)).toBe('00000001-00000001');
  expect(nextCopyName(1, '00000001-00000009')).toBe('00000001-00000010');
  expect(nextCopyName(2, '00000001-00000009')).toBe('00000002-00000001');
});

describe('the next copy', () => {
  test('uses the blocks of files that did not change, and reads those that changed just before the last copy', () => {
    const a = fileOf('a', 'one');
    const { blocksOf, blockWith } = reusableBlocks(manifestOf({ one: 200 }, a, fileOf('b', 'one')));
    expect(blocksOf(a)).toEqual(a.blocks);
    expect(blocksOf({ ...a, bytes: 101 })).toBeUndefined();
    expect(blocksOf({ ...a, changedAtMs: 6_000 })).toBeUndefined();
    expect(blocksOf(fileOf('c', 'one'))).toBeUndefined();
    expect(blockWith('a in one')).toEqual(a.blocks[0]);
    const late = { ...a, changedAtMs: 9_500 };
    expect(reusableBlocks(manifestOf({ one: 100 }, late)).blocksOf(late)).toBeUndefined();
  });

  test('writes blocks anew that are in packs mostly out of use', () => {
    const [a, b] = [fileOf('a', 'old'), fileOf('b', 'good')];
    const { blocksOf, blockWith } = reusableBlocks(manifestOf({ old: 201, good: 200 }, a, b));
    expect([blocksOf(a), blockWith('a in old'), blocksOf(b)]).toEqual([undefined, undefined, b.blocks]);
  });

  test('makes one pack of the smaller half if there are too many', () => {
    const files = Array.from({ length: 33 }, (_, i) => fileOf(`f${i}`, `p${i}`, i + 1));
    const packs = Object.fromEntries(files.map(({ bytes }, i) => [`p${i}`, bytes]));
    const { blocksOf } = reusableBlocks(manifestOf(packs, ...files));
    expect(files.filter((file) => blocksOf(file)).map(({ path }) => path)).toEqual(files.slice(17).map(({ path }) => path));
  });
});

test('a copy names only the packs that it needs', () => {
  const known = [
    { name: 'one', bytes: 100 },
    { name: 'two', bytes: 100 },
  ];
  expect(packsOf([fileOf('a', 'two')], known)).toEqual([known[1]]);
});

test('two copies are the same if only their age differs', () => {
  const [a, b] = [manifestOf({ one: 100 }, fileOf('a', 'one')), manifestOf({ one: 100 }, { ...fileOf('a', 'one'), changedAtMs: 7 })];
  expect(isSameContent(a, { ...b, beganAtMs: 1 })).toBe(true);
  expect(isSameContent(a, manifestOf({ one: 100 }, { ...fileOf('a', 'one'), mode: 0o600 }))).toBe(false);
  expect(isSameContent(a, manifestOf({}))).toBe(false);
});
