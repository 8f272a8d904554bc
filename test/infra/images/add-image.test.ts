import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { addImage } from '../../../infra/images/add-image.ts';
import { bootSectors } from '../../../infra/images/boot-sectors.ts';
import { exportDisk } from '../../../infra/images/export-disk.ts';
import { findProgram, requirePrograms } from '../../../infra/images/programs.ts';
import { programsForTarToExt4 } from '../../../infra/images/tar-to-ext4.ts';
import { DISK_CHUNK_BYTES, IMAGES_DIRECTORY, imagePath, MIB } from '../../../services/ecs/contract.ts';
import { listImages } from '../../../services/ecs/images.ts';
import type { OssClient } from '../../../services/ots/objects.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { archiveOf } from '../../helpers/archive-of.ts';
import { type PanguCluster, startPanguCluster } from '../../helpers/pangu-cluster.ts';
import { lacks } from '../../helpers/requirements.ts';
import { bareExt4, withExt4 } from '../../services/ecs/disk-layout-samples.ts';

let cluster: PanguCluster;
let pangu: PanguClient;
let directory: string;
const at = (name: string): string => join(directory, name);

beforeAll(async () => {
  cluster = await startPanguCluster({ nodes: [{ id: 'n1', rack: 'r1' }], trashRetentionMs: 3_600_000 });
  pangu = cluster.pangu;
  directory = await mkdtemp(join(tmpdir(), 'feitian-test-images-'));
  await mkdir(at('temporary'));
  vi.stubEnv('TMPDIR', at('temporary'));
  vi.stubEnv('no_proxy', '*');
  vi.spyOn(process.stderr, 'write').mockReturnValue(true);
});
afterEach(async () => {
  await pangu.rm(IMAGES_DIRECTORY, { recursive: true, force: true, skipTrash: true });
  expect((await readdir(at('temporary'))).filter((name) => name.startsWith('feitian'))).toEqual([]);
});
afterAll(async () => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
  await cluster.stop();
  await rm(directory, { recursive: true });
});

const lacksAny = (...programs: string[]): boolean => programs.filter((program) => lacks(program, Boolean(findProgram(program)))).length > 0;

const disk = bareExt4(2 * MIB).fill(randomBytes(MIB), MIB);
const objects = {
  list: async () => ({ objects: [{ key: 'disk', size: disk.length, version: '1' }] }),
  read: async ({ offset, length }: { offset: number; length: number }) => ({ attachment: disk.subarray(offset, offset + length) }),
} as unknown as OssClient;

const tool = (program: string, ...args: string[]): Buffer =>
  execFileSync(findProgram(program)!, args, { stdio: 'pipe', maxBuffer: 8 * MIB });
const add = (source: string) => addImage({ pangu, objects }, 'new', source);

async function local(bytes: Buffer | string): Promise<string> {
  await writeFile(at('source'), bytes);
  return at('source');
}

async function served(answer: RequestListener): Promise<string> {
  const server = createServer(answer).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/disk`;
}

async function expectDisk(source: string): Promise<void> {
  await add(source);
  expect((await pangu.readFile(imagePath('new'))).equals(disk)).toBe(true);
}

async function expectRefusal(source: string, reason: string | RegExp): Promise<void> {
  await expect(add(source)).rejects.toThrow(reason);
  expect(await listImages(pangu)).toEqual([]);
}

describe('a raw disk', () => {
  test('comes from a local file, and never replaces an image', async () => {
    await expectDisk(await local(disk));
    await expect(add(at('source'))).rejects.toMatchObject({ code: 'ImageExists' });
  });

  test('comes from a URL', async () => expectDisk(await served((_, response) => response.end(gzipSync(disk)))));

  test('comes from an object', async () => {
    await expectRefusal('oss://bucket/dis', 'has no object dis');
    await expectDisk('oss://bucket/disk');
  });

  test('comes from an ordinary file in Pangu', async () => {
    await pangu.writeFile('/disk.gz', gzipSync(disk));
    await expectDisk('pangu://test/disk.gz');
  });

  test('comes from the trash, but not from a disk that is being written', async () => {
    const writer = await pangu.open('/removed', 'wx', { kind: 'random', chunkBytes: DISK_CHUNK_BYTES });
    await writer.write(disk);
    await writer.sync();
    await expectRefusal('pangu://test/removed', 'EBUSY');
    await writer.close();
    await pangu.unlink('/removed');
    await expectDisk(`pangu://test${(await pangu.glob('/.trash/**/removed'))[0]!.path}`);
  });

  for (const program of ['gzip', 'xz', 'zstd'])
    test.skipIf(lacksAny(program))(`may be compressed with ${program}, but not cut off`, async () => {
      const compressed = tool(program, '-1', '-c', await local(disk));
      await expectRefusal(await local(compressed.subarray(0, 20)), 'cut off');
      await expectRefusal(await local(compressed.subarray(0, -2)), 'cut off');
      await expectDisk(await local(compressed));
    });

  test('with our boot sectors runs both ways', async () => {
    const whole = withExt4(Buffer.alloc(3 * MIB), MIB, 2 * MIB);
    whole.set(bootSectors(Buffer.alloc(512, 0x90), Buffer.alloc(30_000, 1), whole.length));
    expect(await add(await local(whole))).toMatchObject({ isBootable: true, root: { offset: MIB, bytes: 2 * MIB } });
  });
});

describe('a refusal says what is wrong with', () => {
  test.each([
    ['an empty file', '', 'it is empty'],
    ['a web page', '\n<!DOCTYPE html><title>Log in</title>', 'web page'],
    ['another format', 'KDMV'.repeat(1000), 'format is unknown'],
    ['half a disk', disk.subarray(0, MIB), 'cut off'],
  ])('%s', async (_, bytes, reason) => expectRefusal(await local(bytes), reason));

  test('a local path', async () => {
    await expectRefusal(at('absent'), 'there is no local file');
    await expectRefusal(directory, 'is a directory');
  });

  test('a URL that is not found, without its query', async () => {
    await expectRefusal(`${await served((_, response) => response.writeHead(404).end())}?signature=1`, /disk could not .* 404/);
  });

  test.each([
    ['raw', disk],
    ['compressed', gzipSync(disk)],
  ])('a %s download that ends early', async (_, bytes) => {
    const url = await served((_, response) =>
      response.writeHead(200, { 'content-length': bytes.length }).write(bytes.subarray(0, -1), () => response.destroy()),
    );
    await expectRefusal(url, 'could not be downloaded: it was cut off');
  });

  if (!existsSync('/usr/sbin/xz'))
    test('a missing program', () => {
      const path = process.env.PATH;
      vi.stubEnv('PATH', '');
      onTestFinished(() => void vi.stubEnv('PATH', path));
      expect(() => requirePrograms('read this image', ['xz'])).toThrow('apt-get install xz-utils');
    });
});

test('Ctrl-C ends a download that hangs', async () => {
  const others = process.listeners('SIGINT');
  const interrupt = () => process.listeners('SIGINT').find((listener) => !others.includes(listener))!('SIGINT');
  const url = await served((_, response) => response.write(gzipSync(disk).subarray(0, MIB / 2), () => setTimeout(interrupt, 100)));
  onTestFinished(() => void (process.exitCode = undefined));
  await expectRefusal(url, 'interrupted');
});

describe.skipIf(lacksAny('qemu-img'))('a qcow2 file', () => {
  async function qcow2(...options: string[]): Promise<Buffer> {
    tool('qemu-img', 'convert', '-f', 'raw', '-O', 'qcow2', ...options, await local(disk), at('made.qcow2'));
    return readFile(at('made.qcow2'));
  }

  test('is converted', async () => expectDisk(await local(gzipSync(await qcow2('-c')))));

  test('is refused wherever it is cut off', async () => {
    for (const whole of [await qcow2(), await qcow2('-c')])
      for (const length of [10, 70_000, 200_000, MIB, whole.length - 1000])
        await expectRefusal(await local(whole.subarray(0, length)), 'cut off');
  });

  test('must not name other files', async () => {
    await expectRefusal(await local(await qcow2('-o', `data_file=${at('data')}`)), 'external data file');
    tool('qemu-img', 'create', '-f', 'qcow2', '-F', 'raw', '-b', await local(disk), at('backed'));
    await expectRefusal(at('backed'), 'backing file');
  });

  test('is exported', async () => {
    await add(await local(disk));
    await exportDisk(pangu, imagePath('new'), at('out.qcow2'));
    tool('qemu-img', 'compare', '-f', 'qcow2', '-F', 'raw', at('out.qcow2'), at('source'));
  });
});

test('an export begins at its offset, and never replaces a file', async () => {
  await add(await local(disk));
  expect(await exportDisk(pangu, imagePath('new'), at('out.raw'), { offset: MIB })).toMatchObject({ format: 'raw', bytes: MIB });
  await expect(exportDisk(pangu, imagePath('new'), at('out.raw'))).rejects.toThrow('exists');
  expect((await readFile(at('out.raw'))).equals(disk.subarray(MIB))).toBe(true);
});

describe.skipIf(lacksAny(...programsForTarToExt4(), 'debugfs', 'e2fsck'))('a tar', () => {
  const system = archiveOf(
    { path: 'lib/systemd/systemd', mode: 0o755 },
    { path: 'sbin', type: 'SymbolicLink', linkpath: '/usr/sbin' },
    { path: 'usr/sbin/init', type: 'SymbolicLink', linkpath: '/lib/systemd/systemd', uid: 7, gid: 8 },
    { path: 'usr/sbin/sshd', mode: 0o755 },
    { path: 'usr/bin/tool', mode: 0o6750, uid: 1000, gid: 42, content: 'tool' },
    { path: 'usr/bin/same', type: 'Link', linkpath: 'usr/bin/tool' },
    { path: 'tmp', type: 'Directory', mode: 0o1777, uid: 3, gid: 4 },
    { path: 'old' },
  );

  test('of Docker becomes a file system with its owners, modes and links', async () => {
    const saved = archiveOf(
      { path: 'manifest.json', content: JSON.stringify([{ Config: 'config.json', Layers: ['a', 'b'] }]) },
      { path: 'config.json', content: '{}' },
      { path: 'a', content: gzipSync(system) },
      { path: 'b', content: archiveOf({ path: '.wh.old' }) },
    );
    expect(await add(await local(saved))).toMatchObject({ isBootable: false, root: { offset: 0 } });
    const { file } = await exportDisk(pangu, imagePath('new'), at('root.ext4'));
    tool('e2fsck', '-fn', file);
    const ask = (request: string): string => tool('debugfs', '-R', request, file).toString().replace(/\s+/g, ' ');
    expect(ask('stat /usr/bin/same')).toMatch(/Mode: 06750 .* User: 1000 Group: 42 .* Links: 2 /);
    expect(ask('stat /tmp')).toMatch(/Mode: 01777 .* User: 3 Group: 4 /);
    expect(ask('stat /usr/sbin/init')).toMatch(/User: 7 Group: 8 .* "\/lib\/systemd\/systemd"/);
    expect(ask('ls /')).not.toContain('old');
    // 1 TiB has 8192 groups, and their descriptors fill 128 blocks.
    expect(ask('stats -h')).toMatch(/volume name: root .* Reserved GDT blocks: 127 /);
  });

  test('needs systemd and sshd', async () => expectRefusal(await local(archiveOf({ path: 'bin/sh' })), 'systemd-sysv openssh-server'));

  test('is refused if it is cut off between two files', async () => expectRefusal(await local(system.subarray(0, -1536)), 'cut off'));
});
