import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, readlinkSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { PARTS, type PartName } from '../../../infra/cluster/judge-parts.ts';
import { type ClusterHandle, startCluster } from '../../../infra/cluster/launch.ts';
import { createPangu } from '../../../services/pangu/client.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { joinAsAdmin } from '../../helpers/cluster.ts';
import { clearTestDirectories, newTestDirectory } from '../../helpers/cluster-directories.ts';
import { feitian } from '../../infra/feitian.ts';

afterAll(clearTestDirectories);

const up = (dir: string, more: object = {}): Promise<ClusterHandle> =>
  startCluster({ dir, nodes: 2, nuwaServers: 1, together: true, storageOnly: true, ...more });

async function withPangu<T>({ info }: ClusterHandle, work: (pangu: PanguClient) => Promise<T>): Promise<T> {
  const member = await joinAsAdmin(info, 'test');
  const pangu = createPangu({ cluster: info.name, kuafu: member.kuafu, nuwa: member.nuwa });
  try {
    return await work(pangu);
  } finally {
    await pangu.close();
    await member.leave();
  }
}

const filesIn = new Map<string, Map<string, Buffer>>();

async function write(cluster: ClusterHandle, names: string[]): Promise<void> {
  const files = filesIn.get(cluster.dir) ?? new Map();
  filesIn.set(cluster.dir, files);
  await withPangu(cluster, async (pangu) => {
    for (const name of names) {
      files.set(name, randomBytes(10_000));
      await pangu.writeFile(name, files.get(name)!);
    }
  });
}

async function expectAllWhole(cluster: ClusterHandle, dir = cluster.dir): Promise<void> {
  await withPangu(cluster, async (pangu) => {
    for (const [path, bytes] of filesIn.get(dir)!) expect((await pangu.readFile(path)).equals(bytes)).toBe(true);
  });
}

const nodeDirectories = (dir: string): string[] => readdirSync(join(dir, 'nodes')).map((node) => join(dir, 'nodes', node, 'pangu-chunk'));
const chunkFiles = (dir: string): string[] =>
  nodeDirectories(dir).flatMap((disk) => readdirSync(join(disk, 'chunks')).map((name) => join(disk, name)));

/** The id that the disks of a cluster carry. */
const storageOf = (dir: string): string[] => [
  ...new Set(nodeDirectories(dir).map((disk) => JSON.parse(readFileSync(join(disk, 'storage.json'), 'utf8')).id as string)),
];

/** Where a part keeps its data; as root the database lies behind a link. */
function placesOf(dir: string, part: PartName): string[] {
  if (part === 'disks') return nodeDirectories(dir);
  const place = join(dir, part);
  return [part === 'postgres' && process.getuid?.() === 0 ? linkedOr(place) : place];
}
function linkedOr(place: string): string {
  try {
    return readlinkSync(place);
  } catch {
    return place;
  }
}

/** As an operator does it, with owners and modes. */
const copy = (from: string, to: string): void => void execFileSync('cp', ['-aT', from, to]);

describe('a cluster starts only with parts that belong together', () => {
  let dir: string;
  let other: string;
  let older: string;

  beforeAll(async () => {
    [dir, other, older] = [await newTestDirectory(), await newTestDirectory(), await newTestDirectory()];
    for (const [place, name] of [
      [dir, '/first'],
      [other, '/elsewhere'],
    ] as const) {
      const cluster = await up(place);
      await write(
        cluster,
        Array.from({ length: 12 }, (_, i) => `${name}-${i}`),
      );
      await cluster.stop();
    }
    for (const part of PARTS) for (const [i, place] of placesOf(dir, part).entries()) copy(place, join(older, `${part}-${i}`));
    const again = await up(dir);
    await write(again, ['/later-1', '/later-2']);
    await again.stop();
  });

  const password = join('keys', 'postgres-password');

  /** The contents that replace a part's data. */
  const replacements = {
    missing: () => {},
    empty: (place: string) => void mkdirSync(place),
    older: (place: string, part: PartName, i: number) => copy(join(older, `${part}-${i}`), place),
    'from another cluster': (place: string, part: PartName, i: number) => copy(placesOf(other, part)[i]!, place),
  };

  for (const part of PARTS)
    for (const [state, replace] of Object.entries(replacements))
      test(`${part} ${state}: it is refused with advice, and nothing is lost`, async () => {
        const places = placesOf(dir, part);
        const before = part === 'disks' ? [] : chunkFiles(dir);
        for (const [i, place] of places.entries()) {
          renameSync(place, `${place}.right`);
          replace(place, part, i);
        }
        try {
          const advice = new RegExp(`feitian up --dir ${dir} --accept ${part}`);
          await expect(up(dir).then((cluster) => cluster.stop())).rejects.toThrow(advice);
          if (part === 'postgres' && state === 'from another cluster') {
            // The same with its password, so that it can be asked.
            copy(join(dir, password), join(older, 'password'));
            copy(join(other, password), join(dir, password));
            await expect(up(dir).then((cluster) => cluster.stop())).rejects.toThrow(/it belongs to another cluster.*--accept postgres/s);
            copy(join(older, 'password'), join(dir, password));
          }
          if (part !== 'disks') expect(chunkFiles(dir)).toEqual(before);
        } finally {
          for (const place of places) {
            rmSync(place, { recursive: true, force: true });
            renameSync(`${place}.right`, place);
          }
        }
      });

  test('with all of the right parts back every file reads whole, and `fsck` finds nothing', async () => {
    const cluster = await up(dir);
    await expectAllWhole(cluster);
    expect(await feitian(['fs', 'fsck', '--deep', '--dir', dir])).toMatchObject({ code: 0, stdout: expect.stringContaining('clean') });
    await cluster.stop();
  });

  test('an older database is used when somebody says so, and what it does not know stays on the disks', async () => {
    const [place] = placesOf(dir, 'postgres');
    renameSync(place!, `${place}.right`);
    copy(join(older, 'postgres-0'), place!);
    const before = chunkFiles(dir);
    const cluster = await up(dir, { accept: ['postgres'] });
    await withPangu(cluster, async (pangu) => {
      expect((await pangu.readFile('/first-0')).equals(filesIn.get(dir)!.get('/first-0')!)).toBe(true);
      await expect(pangu.stat('/later-1')).rejects.toMatchObject({ code: 'ENOENT' });
    });
    expect(chunkFiles(dir)).toEqual(expect.arrayContaining(before));
    await cluster.stop();
    // The right one is older than the disks now, and is used when somebody says so too.
    rmSync(place!, { recursive: true });
    renameSync(`${place}.right`, place!);
    const right = await up(dir, { accept: ['postgres'] });
    await expectAllWhole(right);
    await right.stop();
  });
});

describe('a copy of a cluster directory', () => {
  test('uses its own disks and database: the original loses nothing, also when it was moved meanwhile', async () => {
    const base = await newTestDirectory();
    const [original, copied, moved] = ['x', 'y', 'z'].map((name) => join(base, name)) as [string, string, string];
    mkdirSync(original);
    const first = await up(original);
    await write(first, ['/both-1', '/both-2']);
    await first.stop();
    copy(original, copied);

    const y = await up(copied);
    await withPangu(y, async (pangu) => {
      await pangu.rm('/both-1', { skipTrash: true });
      await pangu.writeFile('/only-in-y', randomBytes(10));
    });
    // Both at once: each has ports, and an identity, of its own.
    const x = await up(original);
    await write(x, ['/only-in-x']);
    await expectAllWhole(x);
    expect(storageOf(original)).not.toEqual(storageOf(copied));
    await x.stop();
    await y.stop();

    renameSync(original, moved);
    const z = await up(moved);
    await expectAllWhole(z, original);
    expect(existsSync(original)).toBe(false);
    await z.stop();
    for (const dir of [copied, moved]) await feitian(['down', '--delete-data', '--dir', dir]);
    expect(existsSync(dirname(copied))).toBe(true);
  });
});
