import { describe, expect, it } from 'vitest';
import { assembleFile, gapsOf, restorePaths, type StrayReplica } from '../../../../services/pangu/core/adoption.ts';

const file = { file: 'f-1', kind: 'append', path: '/a/b', madeAtMs: 1_000 } as const;

function replica(chunk: string, node: string, offset: number, length: number, more: Partial<StrayReplica> = {}): StrayReplica {
  return { chunk, node, length, sealed: true, capacityBytes: 100, changedAtMs: 2_000, origin: { ...file, offset }, ...more };
}

const chunksOf = (replicas: StrayReplica[]) =>
  assembleFile(replicas)?.chunks.map(({ chunk, offset, length, nodes }) => [chunk, offset, length, nodes.join()]);

describe('a file that is put together from its chunks', () => {
  it('has them in the order of their offsets, each with the nodes that have it', () => {
    const replicas = [replica('c2', 'n1', 100, 50), replica('c1', 'n2', 0, 100), replica('c1', 'n1', 0, 100)];
    expect(assembleFile(replicas)).toMatchObject({ path: '/a/b', size: 150, foundBytes: 150, chunkBytes: 100, nodes: ['n1', 'n2'] });
    expect(chunksOf(replicas)).toEqual([
      ['c1', 0, 100, 'n1,n2'],
      ['c2', 100, 50, 'n1'],
    ]);
  });

  it('ends a chunk where the next one begins, and leaves out replicas that are shorter', () => {
    // n3 failed in the middle of c1, which was sealed at 60 on the others.
    const broken = [replica('c1', 'n1', 0, 60), replica('c1', 'n2', 0, 60), replica('c1', 'n3', 0, 90, { sealed: false })];
    expect(chunksOf([...broken, replica('c2', 'n1', 60, 10)])![0]).toEqual(['c1', 0, 60, 'n1,n2,n3']);
    expect(chunksOf(broken)).toEqual([['c1', 0, 60, 'n1,n2,n3']]);
    expect(chunksOf([replica('c1', 'n1', 0, 60), replica('c1', 'n3', 0, 20, { sealed: false })])).toEqual([['c1', 0, 60, 'n1']]);
  });

  it('has one of the chunks that were tried at the same position: a sealed one, or the longest', () => {
    const first = replica('c1', 'n1', 0, 90, { sealed: false });
    expect(chunksOf([first, replica('c2', 'n2', 0, 80)])).toEqual([['c2', 0, 80, 'n2']]);
    expect(chunksOf([first, replica('c2', 'n2', 0, 95, { sealed: false })])).toEqual([['c2', 0, 95, 'n2']]);
  });

  it('has gaps where no chunk was found, and nothing of those without a byte', () => {
    const found = assembleFile([replica('c2', 'n1', 100, 50), replica('c4', 'n1', 250, 1), replica('c5', 'n1', 251, 0)])!;
    expect([found.size, found.foundBytes]).toEqual([251, 51]);
    expect(gapsOf(found.chunks)).toEqual([
      { offset: 0, length: 100 },
      { offset: 150, length: 100 },
    ]);
    expect(gapsOf(found.chunks, 300).at(-1)).toEqual({ offset: 251, length: 49 });
    expect(assembleFile([replica('c1', 'n1', 0, 0)])).toBeUndefined();
  });

  it('has the path that was written last', () => {
    const renamed = replica('c2', 'n1', 100, 1, { changedAtMs: 3_000, origin: { ...file, path: '/new', offset: 100 } });
    expect(assembleFile([renamed, replica('c1', 'n1', 0, 100)])!.path).toBe('/new');
  });
});

describe('the path where a file comes back', () => {
  const madeAtMs = Date.parse('2026-11-23T20:31:07.123Z');
  const places = (path?: string, more = {}) =>
    restorePaths(['recovered'], { id: 'f-1', path, madeAtMs, ...more }).map((names) => names.join('/'));

  it('is its old path, and another name where that is taken', () => {
    expect(places('/a/b.txt')).toEqual([
      'recovered/a/b.txt',
      'recovered/a/b.txt~2026-11-23T20-31-07',
      'recovered/a/b.txt~f-1',
      'recovered/files/f-1',
    ]);
    expect(places()).toEqual(['recovered/chunks/f-1']);
  });

  it('has names and paths that are not too long, and never a path that makes no sense', () => {
    const [, ...others] = restorePaths([], { id: 'f-1', path: `/${'目'.repeat(85)}`, madeAtMs });
    for (const [name] of others) expect(Buffer.byteLength(name!)).toBeLessThanOrEqual(255);
    const deep = `/${Array.from({ length: 40 }, (_, i) => `${i}${'x'.repeat(99)}`).join('/')}`;
    const [place] = restorePaths(['recovered'], { id: 'f-1', path: deep, madeAtMs });
    expect(Buffer.byteLength(place!.join('/'))).toBeLessThan(4_096);
    expect(deep.endsWith(place!.slice(1).join('/'))).toBe(true);
    expect(places('rt/of a path/x', { isPathCut: true })[0]).toBe('recovered/rt/of a path/x');
    expect(places('/../etc')).toEqual(['recovered/files/f-1']);
  });
});
