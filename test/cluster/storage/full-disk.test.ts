import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { newId } from '../../../services/base/ids.ts';
import { failureOf, leftovers, openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { lacks } from '../../helpers/requirements.ts';

const run = promisify(execFile);
const FEITIAN = fileURLToPath(new URL('../../../infra/bin/feitian.mjs', import.meta.url));
const NODES = ['node-1', 'node-2'];
/** Together less than what the job writes: they do not hold it, not even if each piece of it is on one of them only. */
const DISK_MIB = 40;
/** A chunk reserves all its space at once. */
const CHUNK_BYTES = 4 * 1024 * 1024;

/** Disks of chunk servers that are small enough to fill: memory file systems, which only root may mount. */
const dir = await mkdtemp(join(tmpdir(), 'feitian-full-'));
const disks = NODES.map((node) => join(dir, 'nodes', node, 'pangu-chunk'));
const mounted = await mountAll();

async function mountAll(): Promise<boolean> {
  try {
    for (const disk of disks) {
      await mkdir(disk, { recursive: true });
      await run('mount', ['-t', 'tmpfs', '-o', `size=${DISK_MIB}m`, 'tmpfs', disk]);
    }
    return true;
  } catch {
    return false;
  }
}

describe.skipIf(lacks('the right to mount', mounted))('a full disk', () => {
  let test: TestCluster;
  beforeAll(async () => {
    test = await openCluster({ dir, nodes: NODES.length });
    await test.pangu.setChunkBytes('/', CHUNK_BYTES);
    await test.pangu.writeFile('/in/text', 'one\n', { parents: true });
  });
  afterAll(async () => {
    await test?.stop();
    for (const disk of disks) await run('umount', [disk]);
    await rm(dir, { recursive: true, force: true });
  });

  it('fails the job with the cause, publishes nothing, and its space comes back', async () => {
    const name = newId('too-much'); // so that a second try is one
    const before = await writeAll(test, '/before');
    const handle = await test.submit(
      {
        name,
        tasks: {
          map: {
            run: { command: ['sh', '-c', 'cat >/dev/null; yes | head -c 100000000'] },
            retry: { maxAttempts: 2 },
            backup: { enabled: false },
          },
        },
        pipes: [
          { source: { filePattern: 'pangu://local/in/*' }, destination: { accessPoint: 'map:input' } },
          { source: { accessPoint: 'map:output' }, destination: { filePattern: `pangu://local/out/${name}` } },
        ],
      },
      name,
    );
    const failure = await failureOf(handle);
    expect(failure).toMatchObject({ type: 'StorageFailed', message: expect.stringContaining('ENOSPC') });
    await expect(test.pangu.stat(`/out/${name}`)).rejects.toMatchObject({ code: 'ENOENT' });
    expect(await leftovers(test.pangu)).toEqual([]);
    const shown = await run(process.execPath, [FEITIAN, 'job', 'status', name, '--dir', test.dir]);
    expect(shown.stdout).toContain('ENOSPC');
    // What was there before is there still, and there is space for as much again once the garbage is gone.
    expect(await test.pangu.readFile('/before')).toEqual(before);
    await expect
      .poll(
        () =>
          writeAll(test, '/after').then(
            () => true,
            () => false,
          ),
        { timeout: 300_000, interval: 4_000 },
      )
      .toBe(true);
  }, 600_000);
});

async function writeAll(test: TestCluster, path: string): Promise<Buffer> {
  const bytes = Buffer.alloc(6_000_000, path);
  await test.pangu.writeFile(path, bytes);
  return bytes;
}
