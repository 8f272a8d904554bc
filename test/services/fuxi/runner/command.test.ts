import { spawn } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { create } from 'tar';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { processStartTime } from '../../../../services/base/process.ts';
import { attemptPath, type TaskInput } from '../../../../services/fuxi/contract.ts';
import { failureOf, type NodeUnderTest, okay, startNodeUnderTest, type TestJob } from './node-under-test.ts';

let node: NodeUnderTest;
beforeAll(async () => {
  node = await startNodeUnderTest();
});
afterAll(() => node?.stop());

const sh = (script: string) => ({ command: ['sh', '-c', script] });

async function textInput(job: TestJob, ...texts: string[]): Promise<TaskInput> {
  const files = texts.map((_, i) => `/text-${job.runId}-${i}`);
  await Promise.all(texts.map((text, i) => node.pangu.writeFile(files[i]!, text)));
  const splits = await job.splits({ files, instances: [texts.map((text, i) => [i, 0, Buffer.byteLength(text)])] });
  return { kind: 'files', splits, format: { kind: 'lines' } };
}

/** Runs one attempt with published output and gives what it wrote. */
async function outputOf(job: TestJob, script: string, input?: TaskInput): Promise<string> {
  const output = { kind: 'files', directory: await job.directory('t') } as const;
  okay(await job.run({ task: 't', program: sh(script), output, ...(input ? { input } : {}) }));
  return String(await node.pangu.readFile(attemptPath(output.directory, 0, 1)));
}

describe('a command', () => {
  test('gets its records on standard input; the last line of each file is whole', async () => {
    const job = await node.job();
    const input = await textInput(job, 'one\ntwo', '', 'three\n', '\n');
    expect(await outputOf(job, 'cat -A', input)).toBe('one$\ntwo$\nthree$\n$\n');
  });

  test('gets text as Windows saves it without a byte-order mark and without \\r', async () => {
    const job = await node.job();
    const input = await textInput(job, '\uFEFFname,n\r\nx,1\r\n', '\uFEFF', '\uFEFFlast,2');
    expect(await outputOf(job, 'cat -A', input)).toBe('name,n$\nx,1$\nlast,2$\n');
    const utf16 = await textInput(job, '');
    await node.pangu.writeFile(`/text-${job.runId}-0`, Buffer.from('\uFEFFa\tb\r\n', 'utf16le'));
    const splits = await job.splits({ files: [`/text-${job.runId}-0`], instances: [[[0, 0, 12]]] });
    expect(await outputOf(job, 'cat -A', { ...utf16, splits } as TaskInput)).toBe('a^Ib$\n');
  });

  test('gets what a compressed file holds; a damaged one is named', async () => {
    const job = await node.job();
    const path = `/${job.runId}.gz`;
    const file = gzipSync('one\ntwo');
    const run = async (bytes: Buffer) => {
      await node.pangu.writeFile(path, bytes);
      const splits = await job.splits({
        files: [path],
        instances: [
          [
            [0, 0, bytes.length],
            [0, 0, bytes.length],
          ],
        ],
      });
      return { kind: 'files', splits, format: { kind: 'lines' } } as const;
    };
    expect(await outputOf(job, 'cat', await run(file))).toBe('one\ntwo\none\ntwo\n');
    const cut = await run(file.subarray(0, -3));
    expect(failureOf(await job.run({ task: 't', program: sh('cat'), input: cut }))).toMatchObject({
      code: 'InputCorrupt',
      message: expect.stringContaining(`${path} is damaged`),
    });
  });

  test('gets a packed file as text also if its name says nothing or something else, and if it was cut', async () => {
    const job = await node.job();
    const files = [`/${job.runId}-log.1`, `/${job.runId}-plain.gz`];
    const packed = gzipSync('one\ntwo');
    await node.pangu.writeFile(files[0]!, packed);
    await node.pangu.writeFile(files[1]!, 'three\n');
    const instances: [number, number, number][][] = [
      [
        [0, 0, 9],
        [1, 0, 6],
      ],
      [[0, 9, packed.length - 9]],
    ];
    const input: TaskInput = { kind: 'files', splits: await job.splits({ files, instances }), format: { kind: 'lines' } };
    const output = { kind: 'files', directory: await job.directory('t') } as const;
    okay(await job.run({ task: 't', program: sh('cat'), input, output, instances: [0, 1] }));
    const texts = await Promise.all([0, 1].map(async (i) => String(await node.pangu.readFile(attemptPath(output.directory, i, 1)))));
    expect(texts).toEqual(['one\ntwo\nthree\n', '']);
  });

  test('never gets a packed file that is not unpacked, nor hidden files without a word', async () => {
    const job = await node.job();
    const path = `/${job.runId}.log`;
    const run = async (bytes: Buffer, leftOut?: string[]) => {
      await node.pangu.writeFile(path, bytes);
      const splits = await job.splits({ files: [path], instances: [[[0, 0, bytes.length]]], ...(leftOut ? { leftOut } : {}) });
      return job.run({ task: 't', program: sh('cat >&2; exit 1'), input: { kind: 'files', splits, format: { kind: 'lines' } } });
    };
    expect(failureOf(await run(Buffer.from('fd377a585a000004e6d6b446', 'hex')))).toMatchObject({
      code: 'InputCorrupt',
      message: expect.stringContaining(`${path} is packed with xz, and not text: unpack it first`),
    });
    expect(failureOf(await run(gzipSync(gzipSync('one'))))).toMatchObject({
      message: expect.stringContaining('what is in it is packed with gzip'),
    });
    expect(failureOf(await run(Buffer.from('one\n'), ['one is hidden']))).toMatchObject({
      message: expect.stringContaining('feitian: one is hidden\none'),
    });
  });

  test('without input is at its end from the beginning', async () => {
    expect(await outputOf(await node.job(), 'cat; echo done')).toBe('done\n');
  });

  test('knows which attempt it is, and little else', async () => {
    const job = await node.job();
    const lines = (await outputOf(job, 'env | sort; pwd')).trim().split('\n');
    expect(lines).toEqual(
      expect.arrayContaining([
        'FEITIAN_ATTEMPT=1',
        'FEITIAN_INSTANCE=0',
        'FEITIAN_JOB=job',
        'FEITIAN_NODE=n1',
        'FEITIAN_TASK=t',
        'LC_COLLATE=C',
        'LC_CTYPE=C.UTF-8',
      ]),
    );
    const names = lines.filter((line) => line.includes('=')).map((line) => line.split('=')[0]!);
    const known =
      /^(FEITIAN_(ATTEMPT|INSTANCE|JOB|NODE|TASK|PROGRAMS_DIR|TMPDIR)|PATH|HOME|USER|LOGNAME|SHELL|TZ|LANG|LC_COLLATE|LC_CTYPE|TMPDIR|PWD|OLDPWD|SHLVL|_)$/;
    expect(names.filter((name) => !known.test(name))).toEqual([]);
    expect(lines.at(-1)).toMatch(/\/containers\/[^/]+\/work$/);
  });

  test('may end without reading its input', async () => {
    const job = await node.job();
    const input = await textInput(job, 'a line of text\n'.repeat(200_000));
    expect(await outputOf(job, 'head -n 1', input)).toBe('a line of text\n');
    expect(await outputOf(job, 'exec <&-; echo closed', input)).toBe('closed\n');
  });

  test('that is slow on both sides is waited for, and much goes through it', async () => {
    const job = await node.job();
    const text = Array.from({ length: 300_000 }, (_, i) => `line ${i} of a text that is longer than any pipe\n`).join('');
    const input = await textInput(job, text);
    expect(await outputOf(job, 'sleep 0.3; cat', input)).toBe(text);
  });

  test('with its output dropped is counted', async () => {
    const job = await node.job();
    const [result] = okay(
      await job.run({ task: 't', program: sh('cat > /dev/null; printf "a\\t1\\nbc\\t2\\n"'), input: await textInput(job, 'x\ny') }),
    );
    expect(result).toMatchObject({ recordsIn: 2, bytesIn: 3, recordsOut: 2, bytesOut: 5 });
  });

  test('sees characters of UTF-8, and sorts by bytes', async () => {
    const job = await node.job();
    const input = await textInput(job, 'é\nz\nB\na\n');
    expect(await outputOf(job, 'locale charmap; sort', input)).toBe('UTF-8\nB\na\nz\né\n');
  });

  test('gets its arguments as they are written, also the name of a program', async () => {
    const job = await node.job();
    const output = { kind: 'files', directory: await job.directory('t') } as const;
    const program = { command: ['grep', '-F', 'map.awk'] };
    okay(await job.run({ task: 't', program, input: await textInput(job, 'see map.awk\nno\n'), output }));
    expect(String(await node.pangu.readFile(attemptPath(output.directory, 0, 1)))).toBe('see map.awk\n');
  });

  test('finds the program directories in its own directory, and changes only copies', async () => {
    const job = await node.job();
    const output = { kind: 'files', directory: await job.directory('t') } as const;
    const program = sh('ls hello-service; head -c 12 map.awk; echo; echo changed > map.awk');
    okay(await job.run({ task: 't', program, output, instances: [0, 1] }));
    for (const i of [0, 1])
      expect(String(await node.pangu.readFile(attemptPath(output.directory, i, 1)))).toMatch(/dayu\.json\n(.*\n)*# Word count\n$/);
  });

  test('finds files of the program directories by their names', async () => {
    const job = await node.job();
    const input = await textInput(job, 'b a b');
    const output = { kind: 'files', directory: await job.directory('t') } as const;
    okay(await job.run({ task: 't', program: { command: ['awk', '-f', 'map.awk'] }, input, output }));
    expect(
      String(await node.pangu.readFile(attemptPath(output.directory, 0, 1)))
        .split('\n')
        .sort(),
    ).toEqual(['', 'a\t1', 'b\t2']);
  });

  test('leaves nothing in its directories for the next attempt', async () => {
    const job = await node.job();
    const program = sh('ls -A . "$TMPDIR"; echo x > left; mkdir deep; echo y > deep/left; mktemp > /dev/null');
    const output = { kind: 'files', directory: await job.directory('t') } as const;
    okay(await job.run({ task: 't', program, output, instances: [0, 1] }));
    const seen = await Promise.all([0, 1].map(async (i) => String(await node.pangu.readFile(attemptPath(output.directory, i, 1)))));
    expect(seen[1]).toBe(seen[0]);
  });

  test('may remove its own directory; the next attempt has one again', async () => {
    const job = await node.job();
    okay(await job.run({ task: 't', program: sh('pwd; rm -rf "$PWD"'), instances: [0, 1] }));
  });
});

describe('a command fails', () => {
  const failure = async (script: string, more: Partial<Parameters<TestJob['run']>[0]> = {}) => {
    const job = await node.job();
    return { job, ...failureOf(await job.run({ task: 't', program: sh(script), ...more })) };
  };

  test('with its exit code, the last line of standard error, and the rest of it below', async () => {
    expect(await failure('exit 3')).toMatchObject({ code: 'ProgramFailed', message: 'exit code 3' });
    expect(await failure('echo no such table >&2; exit 3')).toMatchObject({ code: 'ProgramFailed', message: 'exit code 3: no such table' });
    expect(await failure('echo one >&2; echo two >&2; exit 1')).toMatchObject({
      message: 'exit code 1: two\nend of standard error:\none\ntwo',
    });
  });

  test('with the signal that killed it', async () => {
    expect(await failure('kill -SEGV $$')).toMatchObject({ code: 'ProgramFailed', message: 'killed by SIGSEGV' });
  });

  test('with the last 4 KiB of much standard error; the log has all of it', async () => {
    const { message, job } = await failure('seq 1 100000 >&2; exit 9');
    expect(message).toMatch(/^exit code 9: 100000\n/);
    expect(message.length).toBeGreaterThan(3_900);
    expect(message.length).toBeLessThan(4_300);
    const { tuboService } = await import('../../../../services/fuxi/tubo-contract.ts');
    const tubo = node.cluster.cluster.kuafu.service(tuboService, 'nuwa://test/tubo/n1');
    const place = { runId: job.runId, task: 't', instance: 0, attempt: 1 };
    const { body, attachment } = await tubo.log({ ...place, offset: 10, length: 6 });
    expect({ total: body.totalBytes, bytes: attachment.toString() }).toEqual({ total: 588_895, bytes: '6\n7\n8\n' });
    expect(await tubo.attempts({ runId: job.runId })).toMatchObject({
      attempts: [{ state: 'failed', logBytes: 588_895, instance: 0, attempt: 1 }],
    });
    expect((await tubo.log({ ...place, attempt: 2, offset: 0, length: 10 })).body.totalBytes).toBe(0);
  });

  test('when it is not there, or is no program', async () => {
    const job = await node.job();
    const run = async (...command: string[]) => failureOf(await job.run({ task: 't', program: { command } }));
    expect(await run('no-such-command', '-x')).toMatchObject({ code: 'ProgramNotFound', message: 'there is no command "no-such-command"' });
    expect(await run('/etc/passwd')).toMatchObject({
      code: 'ProgramNotFound',
      message: expect.stringContaining('"/etc/passwd" is not executable'),
    });
  });

  test('and leaves no output', async () => {
    const job = await node.job();
    const output = { kind: 'files', directory: await job.directory('t') } as const;
    failureOf(await job.run({ task: 't', program: sh('echo half; exit 1'), output }));
    expect(await names(output.directory)).toEqual([]);
  });

  test('when a process it left behind holds its output open', async () => {
    expect((await failure('sleep 60 & echo x')).message).toContain('a process that it started still has its output open');
    expect((await failure('sleep 60 & exit 3')).message).toBe('exit code 3');
  });
});

test.each(['nothing', 'its standard error'])(
  'a command that ended well is done, and the process that it left behind with %s open is killed',
  async (holds) => {
    const startedAtMs = Date.now();
    const script = `sleep 60 > /dev/null ${holds === 'nothing' ? '2>&1' : ''} & echo $!`;
    const pid = Number(await outputOf(await node.job(), script));
    expect(await processStartTime(pid)).toBe(undefined);
    expect(Date.now() - startedAtMs).toBeLessThan(60_000);
  },
);

describe('a package', () => {
  let directory: string;
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'feitian-test-package-'));
    await node.pangu.mkdir('/packages');
  });
  afterAll(() => rm(directory, { recursive: true, force: true }));

  async function pack(name: string, files: Record<string, string>): Promise<string> {
    for (const [file, text] of Object.entries(files)) await writeFile(join(directory, file), text, { mode: 0o755 });
    await create({ gzip: true, file: join(directory, 'package.tgz'), cwd: directory, preservePaths: true }, Object.keys(files));
    const { readFile } = await import('node:fs/promises');
    await node.pangu.writeFile(`/packages/${name}`, await readFile(join(directory, 'package.tgz')));
    return `pangu://test/packages/${name}`;
  }

  test('lies in the working directory, and its own files come before those of the host', async () => {
    const path = await pack('one.tgz', { true: '#!/bin/sh\ncat words; echo "$@"\n', words: 'from the package\n' });
    const job = await node.job();
    const output = { kind: 'files', directory: await job.directory('t') } as const;
    okay(await job.run({ task: 't', package: path, program: { command: ['true', 'wordcount.ts'] }, output }));
    expect(String(await node.pangu.readFile(attemptPath(output.directory, 0, 1)))).toBe('from the package\nwordcount.ts\n');
  });

  test('with a script that has no interpreter fails and names it, or the line ends of Windows', async () => {
    const path = await pack('scripts.tgz', {
      windows: '#!/bin/sh\r\ncat\r\n',
      env: '#!/usr/bin/env sh\r\ncat\r\n',
      missing: '#!/opt/no/such/python -u\nprint()\n',
    });
    const job = await node.job();
    const run = async (name: string) => failureOf(await job.run({ task: 't', package: path, program: { command: [name] } }));
    const lineEnds = { code: 'ProgramNotFound', message: expect.stringContaining('has Windows line ends') };
    expect(await run('./windows')).toMatchObject(lineEnds);
    expect(await run('env')).toMatchObject(lineEnds);
    expect(await run('missing')).toMatchObject({
      code: 'ProgramNotFound',
      message: expect.stringContaining('the interpreter in its first line does not: /opt/no/such/python'),
    });
  });

  test('may hold modules in several files, and is seen anew when its file is replaced', async () => {
    const job = await node.job();
    const output = { kind: 'files', directory: await job.directory('t') } as const;
    for (const [attempt, word] of [
      [1, 'old'],
      [2, 'new'],
    ] as const) {
      const path = await pack('two.tgz', {
        'main.ts': `import { word } from './word.ts'; export const source = { run(emit: any) { emit(word); } };`,
        'word.ts': `export const word: string = '${word}';`,
      });
      const program = { module: 'main.ts#source' };
      okay(await job.run({ task: `t-${word}`, package: path, program, output, instances: [{ instance: 0, attempt }] }));
      expect(String(await node.pangu.readFile(attemptPath(output.directory, 0, attempt)))).toBe(`${word}\n`);
    }
  });

  test('that is missing, broken or points outside is refused', async () => {
    const job = await node.job();
    const run = async (path: string) => failureOf(await job.run({ task: 't', package: path, program: sh('true') }));
    expect(await run('pangu://test/packages/none.tgz')).toMatchObject({
      code: 'ProgramNotFound',
      message: expect.stringContaining('none.tgz'),
    });
    await node.pangu.writeFile('/packages/broken.tgz', 'this is no archive');
    expect(await run('pangu://test/packages/broken.tgz')).toMatchObject({
      code: 'ProgramNotFound',
      message: expect.stringContaining('broken.tgz'),
    });
    const outside = await pack('outside.tgz', { '../feitian-outside': 'x' });
    expect(await run(outside)).toMatchObject({
      code: 'ProgramNotFound',
      message: expect.stringContaining('outside.tgz cannot be unpacked'),
    });
    await rm(join(directory, '..', 'feitian-outside'), { force: true });
  });
});

async function names(directory: string): Promise<string[]> {
  const found: string[] = [];
  for await (const { path } of node.pangu.readdir(directory)) found.push(path);
  return found;
}

test('what a command left is found, also after pids began again, and the process itself and its threads are spared', async () => {
  const program = fileURLToPath(new URL('leftovers-program.ts', import.meta.url));
  const child = spawn(process.execPath, ['--import', 'tsx', program], {
    detached: true,
    stdio: ['ignore', 'pipe', 'inherit', 'ignore', 'pipe'],
  });
  expect(await text(child.stdout!)).toBe('left over: SIGKILL, SIGKILL, own: 2 alive\n');
  (child.stdio[4] as Writable).destroy(); // ends the guard
});
