import { mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { basename, join } from 'node:path';
import { tryOr } from '../../../base/errors.ts';

/** Matches `import.meta`, `require`, or an import of a module other than Node's own, in esbuild's output. A false match only costs speed. */
const NEEDS_LOADER = /\bimport\s*[.(]|\b(?:import|from)\s*["'](?!node:)|\brequire\b/;

interface Compiler {
  transformSync(source: string, options: Record<string, unknown>): { code: string };
}

/**
 * Strips the types from a user's TypeScript module that needs no other module. Node can then load it without a TypeScript loader, which saves half a
 * second of CPU time per container.
 * @returns the JavaScript file in `directory`. Undefined for all other modules, and for those with errors, which the loader reports better.
 */
export async function withoutTypes(file: string, directory: string): Promise<string | undefined> {
  const source = await readFile(file, 'utf8');
  const loader = file.endsWith('x') ? 'tsx' : 'ts';
  const code = tryOr(() => toJavaScript(source, file, loader), undefined);
  if (code === undefined) return undefined;
  if (NEEDS_LOADER.test(code.slice(0, code.lastIndexOf('//# sourceMappingURL=')))) return undefined;
  const plain = join(directory, `${basename(file)}.mjs`);
  await mkdir(directory, { recursive: true });
  await writeFile(`${plain}.new`, code);
  await rename(`${plain}.new`, plain);
  process.setSourceMapsEnabled(true);
  return plain;
}

/** Strips types with esbuild. Throws an error with the location of a syntax error. `file` is the name shown in stack traces. */
export const toJavaScript = (source: string, file: string, loader: 'ts' | 'tsx'): string =>
  compiler().transformSync(source, { loader, format: 'esm', target: 'node20', sourcemap: 'inline', sourcefile: file }).code;

export function compiler(): Compiler {
  // With worker threads, esbuild keeps a thread and a process running, which costs more than our few calls do.
  process.env.ESBUILD_WORKER_THREADS = '0';
  try {
    return createRequire(import.meta.url)('esbuild') as Compiler;
  } finally {
    delete process.env.ESBUILD_WORKER_THREADS;
  }
}
