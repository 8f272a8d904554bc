/** Registers tsx, with the project's tsconfig.json, for the processes of functions and for the runners of modules. */
import { existsSync, readdirSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

/** Without a path, tsx would look in the directories above the task's files, which belong to the node. */
const NO_OPTIONS = fileURLToPath(new URL('./no-options.json', import.meta.url));

export const isTypeScript = (file) => /\.([mc]?ts|[jt]sx)$/.test(file) && !/\.d\.[mc]?ts$/.test(file);

/** The one that tsx uses when it is started in the project, or else the nearest to the file. */
export function findTsconfig(directory, file) {
  const parts = dirname(file).split('/');
  const folders = [directory, ...parts.map((_, i) => join(directory, ...parts.slice(0, parts.length - i)))];
  return folders.map((folder) => join(folder, 'tsconfig.json')).find((path) => existsSync(path));
}

/** A JavaScript file may import any TypeScript file of its project. Only names are read. */
export function hasTypeScript(directory) {
  return readdirSync(directory, { withFileTypes: true }).some((entry) =>
    entry.isDirectory() ? !/^(node_modules$|\.)/.test(entry.name) && hasTypeScript(join(directory, entry.name)) : isTypeScript(entry.name),
  );
}

/** @param commonJs the exports of `tsx/cjs/api` @param importHook imports `tsx/esm`, which registers itself */
export async function registerLoader({ commonJs, importHook }, directory, file) {
  const [tsconfig, own] = [findTsconfig(directory, file), process.env.TSX_TSCONFIG_PATH];
  try {
    process.env.TSX_TSCONFIG_PATH = own ?? tsconfig ?? NO_OPTIONS;
    commonJs.register();
  } catch (error) {
    if (own !== undefined || !tsconfig) throw error;
    // tsx ignores such a file too. Often it extends a package that only developers install.
    process.stderr.write(`feitian: ${relative(directory, tsconfig)} is ignored: ${error.message}\n`);
    process.env.TSX_TSCONFIG_PATH = NO_OPTIONS;
    commonJs.register();
  }
  await importHook();
  if (own === undefined) delete process.env.TSX_TSCONFIG_PATH;
}
