/** Compiles the job workflows of the last release from Git: `npx tsx infra/last-release/build.ts`. */
import { execFileSync } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { LAST_RELEASE } from './release.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const ENTRY = Object.entries({ fuxiJob: 'fuxi-job', fuxiTask: 'fuxi-task' })
  .map(([name, file]) => `export { ${name} } from ${JSON.stringify(`./workflows/fuxi/${file}.ts`)};`)
  .join('');

export async function compileLastRelease(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-release-'));
  try {
    const script = 'git archive "$1" workflows services | tar -xC "$2"';
    execFileSync('sh', ['-ec', script, 'sh', LAST_RELEASE.commit, directory], { cwd: ROOT });
    const { outputFiles } = await build({
      stdin: { contents: ENTRY, resolveDir: directory, loader: 'ts' },
      absWorkingDir: directory,
      bundle: true,
      packages: 'external',
      format: 'cjs',
      minify: true,
      // Temporal takes a child's workflow type from the name of its function.
      keepNames: true,
      write: false,
    });
    const heading = `// The job workflows of ${LAST_RELEASE.version}, compiled by build.ts. Do not edit.`;
    return `${heading}\nexport function loadWorkflows(require) {\nconst module = {};\n${outputFiles[0]!.text}return module.exports;\n}\n`;
  } finally {
    await rm(directory, { recursive: true });
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url))
  await writeFile(new URL('workflows.js', import.meta.url), await compileLastRelease());
