import { execSync } from 'node:child_process';
import { createReadStream, createWriteStream, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { inTreeProcess } from '../../../services/libraries/tree-process.ts';
import { writeFiles } from './tiny-packages.ts';

const root = mkdtempSync(join(tmpdir(), 'feitian-test-trees-'));
afterAll(() => rmSync(root, { recursive: true }));
const { signal } = new AbortController();
const sh = (command: string): string => execSync(command, { cwd: root, encoding: 'utf8' }).trim();

test("a generated tree arrives unchanged, also through the system's tar", { timeout: 60_000 }, async () => {
  const path = fc.array(fc.constantFrom('a', 'b c', '飞天', '-x', 'long'.repeat(15), 'z'.repeat(140)), { maxLength: 4 });
  const files = fc.sample(fc.tuple(path, fc.oneof(fc.nat(2_000), fc.constantFrom(0, 512, 2 ** 20 + 1))), 60);
  const [stage, archive, name] = [join(root, 'stage'), join(root, 'tree.tgz'), 'python'];
  writeFiles(
    join(stage, name),
    Object.fromEntries(files.map(([parts, bytes], i) => [join(...parts, `${i}`), Buffer.alloc(bytes, `${i}.`)])),
  );
  const long = 'y'.repeat(120);
  sh(`mkdir ours theirs; cd stage/python; mkdir empty; echo 'echo ran' > ${long}; chmod +x ${long}; ln -s ${long} link`);
  const tree = await inTreeProcess('adopt', { stage, name }, signal);
  await inTreeProcess('pack', { directory: stage, tree }, signal, (_, output) => pipeline(output, createWriteStream(archive)));
  await inTreeProcess('unpack', { directory: join(root, 'ours'), name }, signal, (input) =>
    pipeline(createReadStream(archive), createGunzip(), input),
  );
  expect(sh('tar xzf tree.tgz -C theirs && diff -r stage theirs && diff -r stage ours && ours/python/link')).toBe('ran');
});

test('an install shares no file with a store outside its stage, and copies no other', { timeout: 60_000 }, async () => {
  writeFiles(root, { store: 'old', 'linked/tmp/download': '', 'linked/python/own': '' });
  sh('ln store linked/tmp/download linked/python; mkfifo linked/python/pipe; ln -s ../../store linked/python/out');
  const { skipped } = await inTreeProcess('adopt', { stage: join(root, 'linked'), name: 'python' }, signal);
  expect(skipped.sort()).toEqual(['python/out', 'python/pipe']);
  expect(sh('echo new > store && cd linked && test tmp/download -ef python/download && cat python/store')).toBe('old');
});
