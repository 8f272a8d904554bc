import { lstat, mkdir, mkdtemp, readdir, readFile, readlink, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { ImageTree } from '../../../../services/fuxi/tubo/image-tree.ts';
import { openImage, unpackImage } from '../../../../services/fuxi/tubo/unpack-image.ts';
import { archiveOf } from '../../../helpers/archive-of.ts';

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'feitian-test-image-'));
});
afterEach(() => rm(directory, { recursive: true, force: true }));

async function unpack(archive: Uint8Array): Promise<{ root: string; environment: string[] }> {
  await writeFile(join(directory, 'image.tar'), archive);
  await mkdir(join(directory, 'image'));
  await unpackImage(join(directory, 'image.tar'), join(directory, 'image'));
  return openImage(join(directory, 'image'));
}

const json = (path: string, value: unknown) => ({ path, content: JSON.stringify(value) });

/** As `docker save` writes it. */
function dockerImage(layers: Buffer[], config: unknown = {}): Buffer {
  return archiveOf(
    json('manifest.json', [{ Config: 'config.json', RepoTags: ['a:1'], Layers: layers.map((_, i) => `${i}/layer.tar`) }]),
    json('config.json', config),
    ...layers.map((layer, i) => ({ path: `${i}/layer.tar`, content: layer })),
  );
}

test('a root file system keeps its links, the times of its files, and who may execute them', async () => {
  const { root, environment } = await unpack(
    gzipSync(
      archiveOf(
        { path: './usr/bin/tool', mode: 0o4700, mtime: new Date(1_000_000), content: 'tool' },
        { path: './usr/bin/same', type: 'Link', linkpath: 'usr/bin/tool' },
        { path: './bin', type: 'SymbolicLink', linkpath: '/usr/bin' },
        { path: './bin/through-a-link', content: 'x' },
        { path: './dev/null', type: 'CharacterDevice' },
      ),
    ),
  );
  expect(environment).toEqual([]);
  expect(await readlink(join(root, 'bin'))).toBe('/usr/bin');
  expect((await readdir(join(root, 'usr/bin'))).sort()).toEqual(['same', 'through-a-link', 'tool']);
  const tool = await stat(join(root, 'usr/bin/same'));
  expect([tool.mode & 0o7777, tool.mtimeMs, tool.nlink]).toEqual([0o755, 1_000_000, 2]);
});

test('the layers of a saved image lie one over the other, and it brings its variables', async () => {
  const { root, environment } = await unpack(
    dockerImage(
      [
        archiveOf(
          { path: 'a/old', content: '1' },
          { path: 'a/kept', content: '1' },
          { path: 'b/old', content: '1' },
          { path: 'b/sub/old', content: '1' },
          { path: 'c', type: 'SymbolicLink', linkpath: 'a' },
        ),
        gzipSync(
          archiveOf(
            { path: 'a/.wh.old' },
            { path: 'b/sub/new', content: '2' },
            { path: 'b/.wh..wh..opq' },
            { path: 'c', type: 'Directory' },
            { path: 'c/new', content: '2' },
          ),
        ),
      ],
      { config: { Env: ['PATH=/opt/bin:/bin', 'not a name=1', 'TEXT=a=b c'] } },
    ),
  );
  expect(environment).toEqual(['PATH=/opt/bin:/bin', 'TEXT=a=b c']);
  const names = await Promise.all(['a', 'b', 'b/sub', 'c'].map((name) => readdir(join(root, name))));
  expect(names).toEqual([['kept'], ['sub'], ['new'], ['new']]);
});

test('of an OCI layout, the image for this kind of processor is taken', async () => {
  const architecture = { x64: 'amd64' }[process.arch as string] ?? process.arch;
  const blob = (digest: string, content: string | Buffer) => ({ path: `blobs/sha256/${digest}`, content });
  const manifest = (layer: string) => JSON.stringify({ config: { digest: 'sha256:cc' }, layers: [{ digest: `sha256:${layer}` }] });
  const index = {
    manifests: [
      { digest: 'sha256:a0', platform: { os: 'linux', architecture: 'other' } },
      { digest: 'sha256:a1', platform: { os: 'linux', architecture } },
    ],
  };
  const { root, environment } = await unpack(
    archiveOf(
      json('oci-layout', { imageLayoutVersion: '1.0.0' }),
      json('index.json', { manifests: [{ digest: 'sha256:aa', mediaType: 'application/vnd.oci.image.index.v1+json' }] }),
      blob('aa', JSON.stringify(index)),
      blob('a0', manifest('b0')),
      blob('a1', manifest('b1')),
      blob('cc', JSON.stringify({ config: { Env: ['A=1'] } })),
      blob('b1', archiveOf({ path: 'mine' })),
    ),
  );
  expect([await readdir(root), environment]).toEqual([expect.arrayContaining(['mine']), ['A=1']]);
});

test('nothing is written or removed outside the image, whatever its links and names are', async () => {
  const outside = join(directory, 'outside');
  await mkdir(outside);
  await writeFile(join(outside, 'kept'), 'kept');
  const link = { type: 'SymbolicLink', linkpath: outside } as const;
  const { root } = await unpack(
    dockerImage([
      archiveOf(
        { path: 'link', ...link },
        { path: 'link/file', content: 'x' },
        { path: '../../above', content: 'x' },
        { path: '/absolute', content: 'x' },
        { path: 'up', type: 'SymbolicLink', linkpath: '../../../..' },
        { path: `up/${directory}/outside/file`, content: 'x' },
        { path: 'etc', ...link },
        { path: 'dev', ...link },
      ),
      archiveOf(
        { path: 'link/.wh.kept' },
        { path: 'link/.wh..wh..opq' },
        { path: '.wh.link' },
        { path: 'link', ...link },
        { path: '.wh..wh..opq' },
      ),
    ]),
  );
  expect(await readdir(directory)).toEqual(['image', 'image.tar', 'outside']);
  expect([await readdir(outside), await readFile(join(outside, 'kept'), 'utf8')]).toEqual([['kept'], 'kept']);
  // The files of the node are mounted there.
  for (const name of ['etc', 'dev']) expect((await lstat(join(root, name))).isDirectory()).toBe(true);
});

test('a hard link cannot take a file from outside', async () => {
  await writeFile(join(directory, 'secret'), 'secret');
  const linkpath = join(directory, 'secret');
  await expect(unpack(archiveOf({ path: 'taken', type: 'Link', linkpath }))).rejects.toThrow('ENOENT');
});

test.each([
  ['no tar', Buffer.from('this is no archive'), 'TAR_BAD_ARCHIVE'],
  [
    'of two images',
    archiveOf(
      json(
        'manifest.json',
        [0, 1].map(() => ({ Config: 'c', Layers: [] })),
      ),
    ),
    'it has 2 images; save one',
  ],
  ['for others', archiveOf(json('oci-layout', {}), json('index.json', { manifests: [] })), 'it has no image for Linux on'],
  ['with a cut zstd layer', dockerImage([Buffer.from('28b52ffd00000000', 'hex')]), 'unexpected EOF'],
  ['with a link as its root', archiveOf({ path: '.', type: 'SymbolicLink', linkpath: 'elsewhere' }), 'its root is no directory'],
])('an archive %s is refused', async (_, archive, message) => {
  await expect(unpack(archive)).rejects.toThrow(message);
});

test('a layer may be empty', async () => {
  await unpack(dockerImage([archiveOf(), gzipSync(archiveOf()), archiveOf({ path: 'a', content: 'a' })]));
  expect(await readFile(join(directory, 'image/root/a'), 'utf8')).toBe('a');
});

test('an image that is too large is refused', async () => {
  await writeFile(join(directory, 'layer.tar'), archiveOf({ path: 'a', content: 'abc' }, { path: 'b', content: 'abc' }));
  const add = (limits: { entries: number; bytes: number }) =>
    new ImageTree(join(directory, 'root'), limits).add(join(directory, 'layer.tar'));
  await expect(add({ entries: 1, bytes: 100 })).rejects.toThrow('more than 1 files');
  await expect(add({ entries: 10, bytes: 5 })).rejects.toThrow('more than 5 bytes');
});
