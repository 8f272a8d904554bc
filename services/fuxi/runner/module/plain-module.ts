/**
 * A user's module is *plain* if it imports nothing, and uses no globals except JavaScript's built-ins, `Buffer`, `console` and `process.env`. It can
 * start nothing that outlives its task. So it needs no runner process of its own, which would cost more than most small tasks: it is compiled into a
 * function, which is called afresh for each task.
 *
 * This isolates only well-behaved jobs from each other, and is no security boundary. So a runner that has loaded a module serves only one user from
 * then on, and a sandboxed runner only one task.
 */
import { Console } from 'node:console';
import { createHash } from 'node:crypto';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { SHARED_GLOBALS } from './shared-globals.ts';
import { compiler } from './without-types.ts';

type Exports = Record<string, unknown>;
export type PlainModule = (env: NodeJS.ProcessEnv) => Exports;

/** Replaces each forbidden global in the compiled code, so that its use can be detected. */
const OTHER_GLOBAL = '__feitianOtherGlobal';
/** Finds forbidden globals, imports and `TZ`, which changes the process's time zone. A false match, such as in a string, only costs speed. */
const NOT_PLAIN = new RegExp(`${OTHER_GLOBAL}|\\b(import|require)\\(|\\bTZ\\b`);
const NOT_GLOBAL = ['require', 'module', 'exports', '__filename', '__dirname', 'import.meta'];
/** Limits on what is compiled, because compiled code is never freed. */
const SOURCE_LENGTH_MAX = 256 * 1024;
const MODULES_MAX = 100;

/** Compiled modules, by the hash of their file name and source. */
const compiledModules = new Map<string, PlainModule | undefined>();

/** Compiles a plain module. Returns undefined if the module is not plain, or has errors, which the normal loader reports better. */
export async function compilePlain(file: string, directory: string): Promise<PlainModule | undefined> {
  if (!/\.m?[jt]s$/.test(file)) return undefined;
  const source = await readFile(file, 'utf8');
  const hash = createHash('sha256').update(`${file}\0${source}`).digest('hex');
  if (!compiledModules.has(hash) && compiledModules.size < MODULES_MAX && source.length <= SOURCE_LENGTH_MAX)
    compiledModules.set(hash, await compile(source, file, join(directory, hash)));
  return compiledModules.get(hash);
}

async function compile(source: string, file: string, directory: string): Promise<PlainModule | undefined> {
  const forbidden = [...Object.getOwnPropertyNames(globalThis), ...NOT_GLOBAL].filter((name) => !SHARED_GLOBALS.includes(name));
  const define = Object.fromEntries(forbidden.filter((name) => /^[\w$.]+$/.test(name)).map((name) => [name, OTHER_GLOBAL]));
  let code: string;
  try {
    ({ code } = compiler().transformSync(source, {
      ...{ loader: file.endsWith('ts') ? 'ts' : 'js', format: 'cjs', target: 'node20', sourcemap: 'inline', sourcefile: file },
      define: { ...define, 'process.env': '__feitianEnv', console: '__feitianConsole' },
      banner: 'module.exports = (module, __feitianEnv, __feitianConsole) => { "use strict";',
      footer: 'return module.exports; };',
    }));
  } catch {
    return undefined;
  }
  if (NOT_PLAIN.test(code.slice(0, code.lastIndexOf('//# sourceMappingURL=')))) return undefined;
  const compiled = join(directory, 'plain.cjs');
  await mkdir(directory, { recursive: true });
  await writeFile(compiled, code);
  process.setSourceMapsEnabled(true);
  const evaluate = createRequire(compiled)(compiled) as (module: object, env: object, console: Console) => Exports;
  return (env) => evaluate({ exports: {} }, env, new Console(process.stdout, process.stderr));
}
