import { describe, expect, it } from 'vitest';
import { jobProgramHashes } from '../../../activities/fuxi/program-hashes.ts';
import { newId } from '../../../services/base/ids.ts';
import { makeArchive } from '../../../services/dayu/client.ts';
import { parseJob } from '../../../services/fuxi/core/document.ts';
import { changedNames } from '../../../services/fuxi/core/skipping.ts';

const TASKS = { pull: { run: { python: 'pull.py#pull' } }, clean: { run: { python: 'clean.py#clean' }, input: 'pull' } };
const FILES = { 'pull.py': 'import shop', 'shop.py': '', 'clean.py': 'open("rules.txt")', 'rules.txt': '', 'other.py': '' };

async function pack(files: Record<string, string>): Promise<Buffer> {
  const contents = Object.entries(files).map(([path, text]) => [path, Buffer.from(text)] as const);
  const entries = contents.map(([path, bytes]) => ({ path, kind: 'file' as const, bytes: bytes.length, executable: false }));
  return (await makeArchive('', entries, Object.fromEntries(contents))).archive;
}

function hashesOf(archive: Buffer, tasks: object = TASKS) {
  const parsed = parseJob({ name: 'hashes', programs: `pangu://local/.fuxi/programs/${newId()}.tgz`, tasks });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  const pangu = { stat: async () => ({ type: 'file', size: archive.length }), readFile: async () => archive };
  return jobProgramHashes(pangu as never, parsed.job);
}

describe('the hashes of programs', () => {
  it.each([
    ['clean.py', {}, ['clean']],
    ['shop.py', {}, ['pull']],
    ['rules.txt', {}, ['pull', 'clean']],
    ['other.py', {}, ['pull', 'clean']],
    ['shop.py', { 'clean.py': 'from pull import helper' }, ['pull', 'clean']],
    ['shop.py', { 'clean.py': 'importlib.import_module(name)' }, ['pull', 'clean']],
    ['clean.py', { 'pull.py': 'open(name + ".py")' }, ['pull', 'clean']],
  ])('an edit of %s, with %j, changes %j', async (path, more, expected) => {
    const files: Record<string, string> = { ...FILES, ...more };
    const [before, after] = [await hashesOf(await pack(files)), await hashesOf(await pack({ ...files, [path]: `${files[path]}\n#` }))];
    for (const task of Object.keys(TASKS)) expect(changedNames(before[task]!, after[task]!)).toEqual(expected.includes(task) ? [path] : []);
  });

  it.each([
    [{ env: { REGION: 'eu' } }, ['its definition']],
    [{ requirements: ['pandas'] }, ['its "requirements"']],
    [{ resources: { memoryMiB: 900 }, retry: { delay: '1m' }, timeout: '1h' }, []],
  ])('the fields %j change %j', async (fields, expected) => {
    const archive = await pack(FILES);
    const after = await hashesOf(archive, { ...TASKS, pull: { ...TASKS.pull, ...fields } });
    expect(changedNames((await hashesOf(archive)).pull!, after.pull!)).toEqual(expected);
  });

  it('an archive that is cut anywhere counts as one file', async () => {
    const archive = await pack(FILES);
    for (let length = 0; length < archive.length; length++)
      expect((await hashesOf(archive.subarray(0, length))).pull, `${length} bytes`).toHaveProperty(['its programs']);
  }, 10_000);
});
