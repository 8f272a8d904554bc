import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { attemptPath } from '../../../../services/fuxi/contract.ts';
import type { EncodedProgram } from '../../../../services/fuxi/core/document/encoding.ts';
import { type BatchSpec, type NodeUnderTest, okay, startNodeUnderTest } from './node-under-test.ts';

let node: NodeUnderTest;
/** Runners with different memory are never shared, so each test begins with none. */
let memoryMiB = 256;
beforeAll(async () => {
  node = await startNodeUnderTest();
});
beforeEach(() => void memoryMiB++);
afterAll(() => node?.stop());

/** Runs a job of one task. Text is the source of a module, always at the same path. @returns its output, and the process that ran it */
async function run(code: string | EncodedProgram, more: Partial<BatchSpec> = {}): Promise<{ output: string; pid: number }> {
  if (typeof code === 'string') await node.pangu.writeFile('/program.ts', code);
  const program = typeof code === 'string' ? { module: 'pangu://test/program.ts#main' } : code;
  const job = await node.job();
  const output = { kind: 'files', directory: await job.directory('t') } as const;
  okay(await job.run({ task: 't', program, output, memoryMiB, container: job.runId, ...more }));
  return { output: String(await node.pangu.readFile(attemptPath(output.directory, 0, 1))).trim(), pid: await lastRunner() };
}

/** The process id of the runner whose container was filled last. */
async function lastRunner(): Promise<number> {
  const root = join(node.dataDir, 'containers');
  const filledAt = async (name: string) => ({ name, ns: (await stat(join(root, name, 'package.json'), { bigint: true })).mtimeNs });
  const all = await Promise.all((await readdir(root)).map((name) => filledAt(name).catch(() => ({ name, ns: 0n }))));
  const { name } = all.reduce((a, b) => (a.ns > b.ns ? a : b));
  return JSON.parse(await readFile(join(root, name, 'pid'), 'utf8')).pid;
}

const emitting = (expression: string, before = ''): string =>
  `${before}\nexport const main = { run(emit) { emit(String(${expression})); } };`;
const TRUE = { command: ['true'] };

describe('plain modules of one user share a runner', () => {
  test('with each other and with commands, and each job begins with new state', async () => {
    const counting = emitting('++seen', 'let seen: number = 0;');
    const runs = [await run(TRUE), await run(counting), await run(counting), await run(TRUE)];
    expect(runs.map(({ output }) => output)).toEqual(['', '1', '1', '']);
    expect(new Set(runs.map(({ pid }) => pid)).size).toBe(1);
  });

  test('and a program that was changed runs as it is now', async () => {
    const [old, changed] = [await run(emitting('"old"')), await run(emitting('"new"'))];
    expect(changed).toEqual({ output: 'new', pid: old.pid });
  });

  test('but not their variables', async () => {
    const first = await run(emitting('process.env.FEITIAN_PARAMETER_KEY', 'process.env.LEFT = "x"; process.env.HOME = "/left";'), {
      variables: { FEITIAN_PARAMETER_KEY: 'secret' },
    });
    expect(first.output).toBe('secret');
    for (const next of [emitting('JSON.stringify(process.env)'), { command: ['env'] }]) {
      const { output, pid } = await run(next);
      expect([pid, output.includes('PATH'), /secret|LEFT|\/left/.test(output)]).toEqual([first.pid, true, false]);
    }
  });

  test('but not their bytes', async () => {
    const reading = async (name: string, text: string) => {
      await node.pangu.writeFile(name, text);
      const splits = await (await node.job()).splits({ files: [name], instances: [[[0, 0, text.length]]] });
      return { input: { kind: 'files', splits, format: { kind: 'lines' } } } as const;
    };
    const first = await run(
      'export const main = { map(record) { /secret/.exec(Buffer.from(String(record)).toString()); } };',
      await reading('/first', 'a secret of the first job\n'.repeat(100_000)),
    );
    const searching = `export const main = { map(record, emit) {
        const places = [record.buffer, Buffer.from('x'), ...[100, 5000, 65536, 1 << 20].map((size) => Buffer.allocUnsafe(size))];
        emit(String(RegExp.input.includes('of the first')), places.some((bytes) => Buffer.from(bytes.buffer).includes('of the first')) ? 'found' : 'none');
      } };`;
    expect(await run(searching, await reading('/second', 'line\n'))).toEqual({ output: 'false\tnone', pid: first.pid });
  });
});

describe('a runner is not shared', () => {
  test('between users once a module is involved', async () => {
    const module = await run(emitting('1'), { user: 'ann' });
    const commands = [await run(TRUE, { user: 'bob' }), await run(TRUE, { user: 'eve' })];
    const last = await run(emitting('1'), { user: 'eve' });
    expect(commands[1]!.pid).toBe(commands[0]!.pid);
    expect(new Set([module.pid, commands[0]!.pid, last.pid]).size).toBe(3);
  });

  test.each([
    ['a timer', 'setInterval(() => {}, 1000);'],
    ['an import', 'import { sep } from "node:path"; console.log(sep);'],
    ['a later import', 'const later = () => import("node:path"); console.log(later);'],
    ['await at its top', 'await 1;'],
    ['a global of its own', 'globalThis.cache = 1;'],
    ['the process', 'process.umask(0o77);'],
    ['a time zone', 'process.env.TZ = "Asia/Shanghai";'],
    ['its own path', 'console.log(import.meta.url);'],
  ])('with a module that has %s', async (_name, source) => {
    const [before, other, after] = [await run(TRUE), await run(emitting('"ran"', source)), await run(TRUE)];
    expect(other.output).toBe('ran');
    expect([before.pid, after.pid]).not.toContain(other.pid);
  });

  test.each([
    ['BigInt.prototype.toJSON = function () { return "left"; };', 'BigInt.prototype.toJSON', 'undefined'],
    ['Math.random = () => 4;', 'Math.random() < 1', 'true'],
    ['Object.freeze(Array.prototype);', 'Object.isFrozen(Array.prototype)', 'false'],
    ['atob = null;', 'typeof atob', 'function'],
    ['Object.getPrototypeOf([].values()).seen = 1;', '[].values().seen', 'undefined'],
    ['Object.getPrototypeOf(async () => {}).seen = 1;', '(async () => {}).seen', 'undefined'],
    ['Object.getPrototypeOf(console).seen = 1;', 'console.seen', 'undefined'],
  ])('after %s', async (change, look, usual) => {
    const [first, next] = [await run(emitting('1', change)), await run(emitting(look))];
    expect([next.output, next.pid === first.pid]).toEqual([usual, false]);
  });

  test.each(['emit.seen', 'emit.range.seen'])('as far as %s goes, since each attempt has an emit of its own', async (place) => {
    const [first, next] = [await run(emitting(`${place} = 1`)), await run(emitting(place))];
    expect([first.output, next.output]).toEqual(['1', 'undefined']);
  });
});
