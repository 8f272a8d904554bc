import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, it } from 'vitest';
import { compiledMain, compiledTestProgram } from '../../infra/bin/compile.mjs';

/** @returns what it printed and said at its end. */
const run = (program: string) =>
  new Promise<{ stdout: string; stderr: string }>((resolve) => {
    execFile(process.execPath, [program], (_, stdout, stderr) => resolve({ stdout, stderr }));
  });

it('a compiled program names the lines of its sources, whether V8 compiled it now or took it from the process before', async () => {
  const program = await compiledTestProgram(new URL('throwing-program.ts', import.meta.url));
  const first = await run(program);
  expect(first.stdout).toMatch(
    /EINVAL: .*\n +at parsePath \(\S+\/services\/pangu\/core\/path\.ts:\d+\)\n +at \S+\/throwing-program\.ts:6\n/,
  );
  expect(first.stderr).toMatch(/Error: nobody catches it\n +at \S+\/throwing-program\.ts:10\n/);
  expect(readdirSync(dirname(program)).filter((name) => name.endsWith('.v8'))).toHaveLength(1);
  const second = await run(program);
  expect(second.stdout).toBe(first.stdout);
});

it('the compiled command restores the names of classes, and leaves closures alone', async () => {
  const code = readFileSync(`${dirname(await compiledMain())}/main.code.js`, 'latin1');
  const name = new Function('__defProp', `return ${/var __name = (.*)/.exec(code)![1]}`)(Object.defineProperty);
  expect([name(class Renamed {}, 'Original').name, name(() => {}, 'closure').name]).toEqual(['Original', '']);
});
