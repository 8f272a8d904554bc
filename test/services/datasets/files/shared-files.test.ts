import { execFileSync } from 'node:child_process';
import { appendFile, mkdir, mkdtemp, readdir, realpath, rm, symlink, truncate, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { findFiles } from '../../../../services/datasets/files/find-files.ts';
import { SharedFiles } from '../../../../services/datasets/files/shared-files.ts';
import { versionOf } from '../../../../services/datasets/files-contract.ts';

let root: string;
let data: string;
let shared: SharedFiles;

beforeAll(async () => {
  root = await realpath(await mkdtemp(join(tmpdir(), 'feitian-test-shared-')));
  data = join(root, 'data');
  for (const directory of ['in/deep', 'in 1', 'in [1]', 'links', 'odd']) await mkdir(join(data, directory), { recursive: true });
  for (const path of ['in/a', 'in/b', 'in/deep/c', 'in/[a]', 'in [1]/x', 'in 1/y', 'odd/new\nline', 'odd/a "quoted" name'])
    await writeFile(join(data, path), path);
  await writeFile(Buffer.concat([Buffer.from(`${data}/odd/caf`), Buffer.of(0xe9)]), 'latin');
  await writeFile(join(root, 'secret'), 'secret');
  await mkdir(join(root, 'data-too'));
  await writeFile(join(root, 'data-too/x'), 'x');
  await symlink('../in/a', join(data, 'links/file'));
  await symlink('../in/deep', join(data, 'links/directory'));
  await symlink('.', join(data, 'links/circle'));
  await symlink('nowhere', join(data, 'links/broken'));
  await mkdir(join(data, 'out'));
  await symlink('../../secret', join(data, 'out/secret'));
  await symlink(root, join(data, 'out/root'));
  execFileSync('mkfifo', [join(data, 'in/pipe')]);
  shared = new SharedFiles([data]);
});
afterAll(() => rm(root, { recursive: true, force: true }));

const find = async (pattern: string): Promise<string[]> =>
  (await findFiles(shared, `file://${data}${pattern}`)).map(({ path }) => path.slice(`file://${data}`.length));

test.each([
  ['a file', '/in/a', ['/in/a']],
  ['a directory, with all below it', '/in', ['/in/[a]', '/in/a', '/in/b', '/in/deep/c']],
  ['a directory with a slash behind it', '/in/deep/', ['/in/deep/c']],
  ['a file whose name could be a pattern', '/in/[a]', ['/in/[a]']],
  ['a directory whose name could be a pattern', '/in [1]', ['/in [1]/x']],
  ['what matches a pattern', '/in/?', ['/in/a', '/in/b']],
  ['names in any encoding', '/odd', ['/odd/a "quoted" name', '/odd/caf\udce9', '/odd/new\nline']],
  ['links to files, but no files below links to directories', '/links', ['/links/file']],
  ['a link to a directory', '/links/directory', ['/links/directory/c']],
  ['directories that match, also links', '/links/d*/c', ['/links/directory/c']],
  ['nothing', '/none', []],
  ['nothing that matches', '/none/*', []],
])('a job names %s', async (_, pattern, paths) => {
  expect(await find(pattern)).toEqual(paths);
});

test.each([
  ['a link that leads out', '/out/secret', 'is a link that leads out'],
  ['a directory with such a link', '/out', 'is a link that leads out'],
  ['a file behind such a link', '/out/root/secret', 'is a link that leads out'],
  ['a pattern behind such a link', '/out/root/*', 'is a link that leads out'],
  ['a path that goes up', '/../secret', 'is a link that leads out'],
  ['a neighbour with a similar name', '-too/x', 'FEITIAN_SHARED_DIRECTORIES'],
  ['a neighbour that does not exist', '-none', 'only below'],
  ['a pipe', '/in/pipe', 'is not a regular file'],
  ['a name with NUL', '/in/a\0', 'a name contains NUL'],
])('a job may not name %s', async (_, pattern, message) => {
  await expect(find(pattern)).rejects.toMatchObject({ code: 'EINVAL', message: expect.stringContaining(message) });
});

test('a job may name nothing unless the operator allows it', async () => {
  const none = findFiles(new SharedFiles([]), `file://${data}/in/a`);
  await expect(none).rejects.toThrow(/no directory is allowed for file:.*FEITIAN_SHARED_DIRECTORIES/);
});

test('a file is read in the version that was found', async () => {
  const path = join(data, 'log');
  await writeFile(path, '0123456789');
  await utimes(path, 1, 1);
  const [found] = await findFiles(shared, `file://${path}`);
  const file = await shared.open(found!.path, versionOf(found!));
  expect(String(await file.read(2, 3))).toBe('234');
  expect(String(await file.read(8, 100))).toBe('89');
  await appendFile(path, 'x');
  await expect(file.read(0, 3)).rejects.toMatchObject({ code: 'InputCorrupt', message: expect.stringContaining('was changed after') });
  await file.close();
  await truncate(path, 10); // as long as before, but written since
  await expect(shared.open(found!.path, versionOf(found!))).rejects.toMatchObject({ code: 'InputCorrupt' });
  await rm(path);
  await expect(shared.open(found!.path, versionOf(found!))).rejects.toMatchObject({
    code: 'InputNotFound',
    message: expect.stringContaining('it was removed after the job had found it'),
  });
});

test('directories are made only where jobs may write', async () => {
  expect(String(await shared.makeDirectory(`file://${data}/links/directory/new/one`))).toBe(`${data}/in/deep/new/one`);
  await expect(shared.makeDirectory(`file://${data}/out/root/new`)).rejects.toThrow('is a link that leads out');
  await expect(shared.makeDirectory(`file://${root}/new`)).rejects.toThrow('FEITIAN_SHARED_DIRECTORIES');
  expect(await readdir(root)).not.toContain('new');
});

test('what a copy has not completed is hidden, and removed when the job ends or after a week', async () => {
  const to = `file://${data}/copies`;
  await shared.beginCopies(to, 'terminated');
  await writeFile(join(data, 'copies/.feitian-copy/terminated/part'), 'x');
  await shared.beginCopies(to, 'running');
  expect(await find('/copies')).toEqual([]);
  expect(await readdir(join(data, 'copies/.feitian-copy'))).toEqual(['running', 'terminated']);
  await utimes(join(data, 'copies/.feitian-copy/terminated'), 1, 1);
  await shared.beginCopies(to, 'next');
  await shared.endCopies(to, 'running');
  expect(await readdir(join(data, 'copies/.feitian-copy'))).toEqual(['next']);
  await shared.endCopies(to, 'next');
  expect(await readdir(join(data, 'copies'))).toEqual([]);
});

test('a file is read as a stream', async () => {
  const path = `file://${data}/in/deep/c`;
  const stream = shared.createReadStream(path, versionOf(await shared.stat(path)));
  expect(Buffer.concat(await stream.toArray()).toString()).toBe('in/deep/c');
});
