import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { hashOf } from '../../../../activities/fuxi/hash.ts';
import { comparableWith } from '../../../../activities/fuxi/record/before-manifests.ts';
import { withFileNames } from '../../../../activities/fuxi/record/explain-files.ts';
import { jobPrograms } from '../../../../activities/fuxi/record/observe-program.ts';
import { inlineFiles } from '../../../../activities/fuxi/reuse/read-program-files.ts';
import { newId } from '../../../../services/base/ids.ts';
import { makeArchive } from '../../../../services/dayu/client.ts';
import { parseJob } from '../../../../services/fuxi/core/document/document.ts';
import { numbersIn, rangesOf } from '../../../../services/fuxi/core/plan/instance-ranges.ts';
import type { Present } from '../../../../services/fuxi/core/record/compare.ts';
import { compareRecord, FILES as FILES_HASH, HOUR } from '../../../../services/fuxi/core/record/compare.ts';
import type { Versions } from '../../../../services/fuxi/core/record/dependency.ts';
import { nameOf } from '../../../../services/fuxi/core/record/describe-changes.ts';
import { VARIABLES } from '../../../../services/fuxi/core/reuse/task-definition.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../../helpers/seeds.ts';

const TASKS = { pull: { run: { python: 'pull.py#pull' } }, clean: { run: { python: 'clean.py#clean' }, input: 'pull' } };
const FILES = {
  'pull.py': 'import shop',
  'shop.py': '',
  'clean.py': 'open("rules.txt")',
  'rules.txt': '',
  'other.py': '#',
  'README.md': '#',
};

async function pack(files: Record<string, string>): Promise<Buffer> {
  const contents = Object.entries(files).map(([path, text]) => [path, Buffer.from(text)] as const);
  const entries = contents.map(([path, bytes]) => ({ path, kind: 'file' as const, bytes: bytes.length, executable: false }));
  return (await makeArchive('', entries, Object.fromEntries(contents))).archive;
}

function hashesOf(archive: Buffer, tasks: object = TASKS, more = {}) {
  const parsed = parseJob({ name: 'hashes', programs: `pangu://local/.fuxi/programs/${newId()}.tgz`, tasks, ...more });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  const pangu = { stat: async () => ({ type: 'file', size: archive.length }), readFile: async () => archive };
  return jobPrograms(pangu as never, parsed.job);
}

/** The hashes of `clean` after it has read these files. */
async function recordedAfter(read: string[], files: Record<string, string> = FILES, more = {}) {
  const { versions, files: list } = (await hashesOf(await pack(files), TASKS, more)).clean!;
  const positions = list.all.flatMap(({ path }, i) => (read.includes(path) ? i : []));
  return { ...versions, [FILES_HASH]: list.fingerprint({ count: list.all.length, ranges: rangesOf(positions) }) };
}

const changesSince = (recorded: Versions, present: Present) => compareRecord('skip', recorded, present).map(nameOf);

describe('the record of a program', () => {
  it.each([
    [{ 'clean.py': 'edited' }, ['clean.py']],
    [{ 'other.py': 'edited', 'README.md': 'edited' }, []],
    [{ 'new.py': '' }, ['the list of its program files']],
    [{ 'rules.txt': 'another size' }, ['the size, mode or link target of one of its files']],
    [{ 'shop.py': 'no longer empty' }, ['the size, mode or link target of one of its files']],
  ])('after a task has read only clean.py, %j changes %j', async (edits, expected) => {
    const present = await hashesOf(await pack({ ...FILES, ...edits }));
    expect(changesSince(await recordedAfter(['clean.py']), present.clean!)).toEqual(expected);
  });

  const EXTRAS = { 'look.ipynb': '{}', 'docs/how.md': '#', 'daily.sql': 'select 1', 'job.yaml': 'tasks: {}', 'shop.yaml': 'models: sql/' };

  it.each(Object.entries(EXTRAS))('%s concerns only a task that has read a file of its kind', async (path, text) => {
    const present = async (files: object) => (await hashesOf(await pack({ ...FILES, ...files }))).clean!;
    expect(changesSince(await recordedAfter(['clean.py']), await present({ [path]: text }))).toEqual([]);
    const [all, other] = [{ ...FILES, ...EXTRAS }, path.replace('.', '2.')];
    expect(changesSince(await recordedAfter(['clean.py'], all), await present({ [path]: `${text} ` }))).toEqual([]);
    expect(changesSince(await recordedAfter([path], all), await present({ ...EXTRAS, [path]: `${text} ` }))).toEqual([path]);
    expect(changesSince(await recordedAfter([path], all), await present({ ...EXTRAS, [other]: text }))).toHaveLength(1);
  });

  it('generated edits concern a task as a model says, and each reason names its file', async () => {
    const random = seededRandom(RUN_SEED);
    const ENDINGS = { py: '', csv: '', ipynb: 'notebook', md: 'docs', sql: 'query' };
    const newName = () => `${'abcdef'[random.int(6)]}.${Object.keys(ENDINGS)[random.int(5)]}`;
    const kindOf = (path: string) => ENDINGS[path.split('.')[1] as keyof typeof ENDINGS];
    for (let round = 0; round < 100; round++) {
      const before: Record<string, string> = Object.fromEntries([['clean.py', 'a'], ...Array.from({ length: 8 }, () => [newName(), 'a'])]);
      const read = Object.keys(before).filter(() => random.int(4) === 0);
      const [path, text] = [newName(), [undefined, 'b', 'bb'][random.int(3)]];
      const { [path]: old, ...after } = before;
      if (text) after[path] = text;
      const isSeen = !kindOf(path) || read.some((each) => kindOf(each) === kindOf(path));
      const sizeCounts = isSeen && /\.(csv|ipynb)$/.test(path);
      const isChanged = !old !== !text ? isSeen : !!old && (read.includes(path) || (sizeCounts && text === 'bb'));

      const [former, present] = [inlineFiles(before), inlineFiles(after)];
      const used = { count: former.all.length, ranges: rangesOf(former.all.flatMap((file, i) => (read.includes(file.path) ? i : []))) };
      const [recorded, programs] = [
        { [FILES_HASH]: former.fingerprint(used, '/sent') },
        { files: present, versions: { [FILES_HASH]: present.fingerprint() } },
      ];
      const named = await withFileNames(compareRecord('skip', recorded, programs), recorded, programs, async () => former);
      expect(named.map(nameOf)).toEqual(isChanged ? [expect.stringContaining(path)] : []);
      if (!isChanged) expect(numbersIn(present.usedBy(recorded[FILES_HASH])!.ranges).map((i) => present.all[i]!.path)).toEqual(read.sort());
    }
  });

  it('a fingerprint of version 0.3 still matches its files', () => {
    const files = inlineFiles({ 'a.py': 'a', 'README.md': '#', 'b.csv': '1' });
    expect(files.changedSince('8sWdJ-XKjoXl9N6m [[1,2]] erC1vf5VI5x5BPBL 3JR8')).toEqual([]);
  });

  it('every file counts for a task that was not observed', async () => {
    const [before, after] = [await hashesOf(await pack(FILES)), await hashesOf(await pack({ ...FILES, 'README.md': '!' }))];
    expect(changesSince(before.clean!.versions, after.clean!)).toEqual(['README.md']);
  });

  it.each([
    [['clean.py'], []],
    [['clean.py', 'other.py'], ['its hour']],
  ])('after a task has read %j, another hour changes %j', async (read, expected) => {
    const files = { ...FILES, 'other.py': "os.environ['FEITIAN_HOUR']" };
    const present = await hashesOf(await pack(files), TASKS, { date: '2026-01-01T03:00' });
    expect(changesSince(await recordedAfter(read, files, { date: '2026-01-01T02:00' }), present.clean!)).toEqual(expected);
  });

  it('a record of a release before 0.3 is compared by the files that it names', async () => {
    const dated = { date: '2026-01-01T02:00' };
    const { [FILES_HASH]: _, [HOUR]: withHour, ...others } = (await recordedAfter([], FILES, dated)) as Record<string, string>;
    const recorded = {
      ...others,
      [VARIABLES]: withHour!,
      'programFile:clean.py': hashOf([createHash('sha256').update(FILES['clean.py']).digest('hex'), false]),
    };
    const compare = async (edits: object) => {
      const present = comparableWith(recorded, (await hashesOf(await pack({ ...FILES, ...edits }), TASKS, dated)).clean!);
      return { changed: changesSince(recorded, present), unrecorded: present.unrecorded.map(nameOf) };
    };
    expect(await compare({})).toEqual({ changed: [], unrecorded: ['other.py', 'pull.py', 'shop.py'] });
    expect((await compare({ 'clean.py': '' })).changed).toEqual(['clean.py']);
  });

  it.each([
    [{ env: { REGION: 'eu' } }, ['its definition']],
    [{ requirements: ['pandas'] }, ['its "requirements"']],
    [{ resources: { memoryMiB: 900 }, retry: { delay: '1m' }, timeout: '1h' }, []],
  ])('the fields %j change %j', async (fields, expected) => {
    const archive = await pack(FILES);
    const after = await hashesOf(archive, { ...TASKS, pull: { ...TASKS.pull, ...fields } });
    expect(changesSince((await hashesOf(archive)).pull!.versions, after.pull!)).toEqual(expected);
  });

  it('an archive that is cut anywhere counts as one file', async () => {
    const archive = await pack(FILES);
    for (let length = 0; length < archive.length; length++)
      expect((await hashesOf(archive.subarray(0, length))).pull!.versions, `${length} bytes`).toHaveProperty(['archive:']);
  }, 10_000);
});
