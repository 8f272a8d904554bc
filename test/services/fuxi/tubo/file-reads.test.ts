import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { decodeProgram, type EncodedProgram } from '../../../../services/fuxi/core/document/encoding.ts';
import { numbersIn, rangesOf } from '../../../../services/fuxi/core/plan/instance-ranges.ts';
import { joinUsedFiles } from '../../../../services/fuxi/core/reuse/used-files.ts';
import { InitialFiles } from '../../../../services/fuxi/runner/isolation/initial-files.ts';
import { type AccessTimes, FileReads, probeAccessTimes } from '../../../../services/fuxi/tubo/file-reads.ts';
import { writeFiles } from '../../libraries/tiny-packages.ts';

const root = mkdtempSync(join(tmpdir(), 'feitian-test-reads-'));
afterAll(() => rmSync(root, { recursive: true }));

const PATHS = ['README.md', 'data/a b.csv', 'lock', 'main.py'];
const COMMAND = { command: ['sh'] };
const probed = await probeAccessTimes(root);

function container(accessTimes: AccessTimes = probed) {
  const directory = mkdtempSync(join(root, 'work-'));
  writeFiles(directory, Object.fromEntries(PATHS.map((path) => [path, 'content'])));
  const reads = new FileReads(directory, accessTimes);
  return {
    directory,
    reads,
    run: (script: string) => execFileSync('sh', ['-c', script], { cwd: directory }),
    used(program: EncodedProgram = COMMAND) {
      const used = reads.usedBy(decodeProgram(program));
      return used ? numbersIn(used.ranges).map((position) => PATHS[position]) : PATHS;
    },
  };
}

test.each(['cat data/*', 'cp data/* copy', 'mv data/* moved', 'mv data other', 'tar cf archive data'])(
  '`%s` counts as a read',
  (script) => {
    const { run, used } = container();
    run(script);
    expect(used()).toContain('data/a b.csv');
    if (probed === 'reads and copies') expect(used()).toHaveLength(1);
  },
);

test('a task does not inherit the reads of the one before it, but those of the install', () => {
  const { directory, reads, run, used } = container();
  run('cat lock');
  reads.shareReads();
  const initial = new InitialFiles(directory);
  run('cat README.md');
  expect(initial.restore('attempt', [])).toBe(true);
  expect(used()).toContain('README.md');
  expect(initial.restore('task', [])).toBe(true);
  expect(used()).toContain('lock');
  expect(used().includes('README.md')).toBe(probed === 'nothing');
});

test('a read counts although the program restores the access time', async () => {
  const { directory, reads, run, used } = container();
  reads.beginTask();
  // The clock of a file system ticks every few milliseconds, and the start of a task takes longer.
  await expect.poll(() => Date.now() - statSync(join(directory, 'lock')).ctimeMs).toBeGreaterThan(20);
  run('touch -r lock times && cat lock && touch -a -r times lock');
  expect(used()).toContain('lock');
});

test('files count as read where the file system would not show it', () => {
  expect(container('nothing').used()).toEqual(PATHS);
  expect(container('reads').used()).toEqual(['data/a b.csv', 'lock', 'main.py']);
  expect(container('reads').used({ function: 'other.py#f', language: 'python' })).toEqual(['data/a b.csv', 'lock']);
});

test('joined reports are short, and have every file of each', () => {
  const positions = fc.uniqueArray(fc.nat(4_999), { maxLength: 400, size: 'max' }).map((all) => all.sort((a, b) => a - b));
  fc.assert(
    fc.property(fc.array(positions, { minLength: 1, maxLength: 3 }), (reports) => {
      const { ranges } = joinUsedFiles(reports.map((each) => ({ count: 5_000, ranges: rangesOf(each) })))!;
      const [joined, all] = [new Set(numbersIn(ranges)), new Set(reports.flat())];
      expect(ranges.length).toBeLessThanOrEqual(100);
      expect([...all].filter((position) => !joined.has(position))).toEqual([]);
      if (all.size <= 100) expect(joined.size).toBe(all.size);
    }),
    { numRuns: 30 },
  );
  expect(joinUsedFiles([{ count: 1, ranges: [] }, undefined])).toBeUndefined();
});
