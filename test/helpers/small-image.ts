import { spawnSync } from 'node:child_process';
import { cp, mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { create } from 'tar';

const PROGRAMS = ['sh', 'cat', 'env', 'id', 'ls'];

/** Writes a tar with a root file system that has a few programs of this host, with their libraries, and one that only it has. */
export async function makeSmallImage(file: string, directory: string): Promise<void> {
  const bin = join(directory, 'opt/image/bin');
  await mkdir(bin, { recursive: true });
  for (const program of PROGRAMS) {
    const path = spawnSync('sh', ['-c', 'command -v "$1"', 'sh', program]).stdout.toString().trim();
    await cp(path, join(bin, program), { dereference: true });
    const libraries = spawnSync('ldd', [path]).stdout.toString().match(/\/\S+/g) ?? [];
    for (const library of libraries) {
      await mkdir(dirname(join(directory, library)), { recursive: true });
      await cp(library, join(directory, library), { dereference: true });
    }
  }
  await cp(join(bin, 'cat'), join(bin, 'only-in-image'));
  await create({ file, cwd: directory, portable: true }, ['.']);
}
