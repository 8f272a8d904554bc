import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, mkdtemp, readdir, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { copyOf, idOfProgram, installProgram, versionsOf } from '../../../infra/hosts/programs.ts';
import { listCopies, pruneCopies } from '../../../infra/hosts/upgrade/copies.ts';
import { fetchCopy, openCopy, type ReadPiece } from '../../../infra/hosts/upgrade/transfer.ts';
import { lacksLinux } from '../../helpers/requirements.ts';

describe.skipIf(lacksLinux())("a host's copies of Feitian", () => {
  let dir: string;
  let umask: number;
  beforeEach(async () => {
    dir = await mkdtemp(join(tmpdir(), 'feitian-programs-'));
    umask = process.umask(0o077);
  });
  afterEach(async () => {
    process.umask(umask);
    await rm(dir, { recursive: true, force: true });
  });

  const run = (...command: string[]): string => execFileSync(command[0]!, command.slice(1), { encoding: 'utf8' }).trim();
  const closedFiles = (): string => run('find', versionsOf({ dir }), '!', '-perm', '-o=r', '!', '-path', '*/.cache*');

  /** Replaces the installed package as npm does, and copies it. One dependency lies inside the package, and one beside it. */
  async function install(version: string): Promise<string> {
    const modules = join(dir, 'node_modules');
    await rm(modules, { recursive: true, force: true });
    const files = {
      'feitian/package.json': JSON.stringify({ version, dependencies: { inner: '1' } }),
      'feitian/infra/bin/feitian.mjs': "import version from 'inner'; console.log(version); process.stdin.resume();",
      'feitian/infra/large': randomBytes(2 * 1_048_576),
      'feitian/node_modules/inner/package.json': '{ "dependencies": { "outer": "1" } }',
      'feitian/node_modules/inner/index.js': "module.exports = require('outer');",
      'outer/package.json': '{}',
      'outer/index.js': `module.exports = '${version}';`,
      'unrelated/package.json': '{}',
    };
    for (const [path, contents] of Object.entries(files)) {
      await mkdir(dirname(join(modules, path)), { recursive: true });
      await writeFile(join(modules, path), contents);
    }
    await symlink('index.js', join(modules, 'outer/link'));
    return await installProgram({ dir }, { root: join(modules, 'feitian') });
  }
  const copyOfProgram = (program: string): string => copyOf({ dir }, idOfProgram(program));

  it('outlast a new installation, are readable by all, and stay as long as a process uses them', async () => {
    const programs = [await install('1.0.0'), await install('2.0.0'), await install('3.0.0')];
    expect(programs.map((program) => run(process.execPath, program))).toEqual(['1.0.0', '2.0.0', '3.0.0']);
    expect(closedFiles()).toBe('');
    expect(await readdir(join(copyOfProgram(programs[0]!), 'node_modules'))).toEqual(['outer']);
    expect(await installProgram({ dir }, { root: join(copyOfProgram(programs[0]!), 'feitian') })).toBe(programs[0]);

    const user = spawn(process.execPath, [programs[0]!]);
    onTestFinished(() => void user.kill());
    await once(user.stdout, 'data');
    await pruneCopies({ dir }, [idOfProgram(programs[2]!)]);
    expect(await listCopies({ dir })).toEqual([programs[0]!, programs[2]!].map(idOfProgram));
  });

  it('arrive whole or not at all, and share the files that have not changed', async () => {
    const [old, source] = [copyOfProgram(await install('1.0.0')), copyOfProgram(await install('2.0.0'))];
    const [read, copy] = [await openCopy(source), copyOf({ dir }, 'fetched')];
    const damaged: ReadPiece = async (at) => {
      const piece = await read(at);
      if (at.offset > 0) piece.attachment[0]! ^= 1;
      return piece;
    };
    const cut: ReadPiece = (at) => (at.offset > 0 ? Promise.reject(new Error('cut off')) : read(at));
    await expect(fetchCopy(damaged, copy, old)).rejects.toThrow('large arrived with a wrong checksum');
    await expect(fetchCopy(cut, copy, old)).rejects.toThrow('cut off');
    expect(await readdir(versionsOf({ dir }))).toHaveLength(2);

    await fetchCopy(read, copy, old);
    expect(run('diff', '-r', '--no-dereference', '--exclude=.cache', source, copy)).toBe('');
    expect(closedFiles()).toBe('');
    expect((await stat(join(copy, 'feitian/infra/bin/feitian.mjs'))).nlink).toBe(2);
  });

  it('are hashed once, and again where a file has changed', async () => {
    const [old, source] = [copyOfProgram(await install('1.0.0')), copyOfProgram(await install('2.0.0'))];
    const [read, fetched, next] = [await openCopy(source), copyOf({ dir }, 'fetched'), copyOf({ dir }, 'next')];
    const [large, entry] = ['feitian/infra/large', 'feitian/infra/bin/feitian.mjs'];
    await fetchCopy(read, fetched, old);
    // Only a host that reads this file again can tell.
    const overwrite = 'touch -r "$1" "$1.time"; printf xxxx | dd of="$1" conv=notrunc status=none; touch -r "$1.time" "$1"';
    run('sh', '-ec', overwrite, 'sh', join(fetched, large));
    await writeFile(join(fetched, entry), 'edited');
    await fetchCopy(read, next, fetched);
    expect([(await stat(join(next, large))).nlink, (await stat(join(next, entry))).nlink]).toEqual([2, 1]);
  });
});
