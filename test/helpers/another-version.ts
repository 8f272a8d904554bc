import { execFile } from 'node:child_process';
import { chmod, cp, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const SOURCES = ['activities', 'dashboards', 'infra', 'services', 'workflows', 'package.json'];

export interface AnotherVersion {
  /** Its entry point. */
  program: string;
  /** Runs its `feitian` command. */
  feitian(...args: string[]): Promise<{ code: number; stdout: string; stderr: string }>;
  remove(): Promise<void>;
}

/** A copy of the sources as another version. `changes`: for each file, pairs of a text and its replacement. `added`: new files. */
export async function anotherVersion(
  version: string,
  changes: Record<string, readonly string[]> = {},
  added: Record<string, string> = {},
): Promise<AnotherVersion> {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-version-'));
  await chmod(directory, 0o755); // for the sandbox
  for (const source of SOURCES) await cp(join(ROOT, source), join(directory, source), { recursive: true });
  await symlink(join(ROOT, 'node_modules'), join(directory, 'node_modules'));
  const { version: own } = JSON.parse(await readFile(join(ROOT, 'package.json'), 'utf8')) as { version: string };
  const all = { ...changes, 'package.json': [`"version": "${own}"`, `"version": "${version}"`] };
  for (const [file, texts] of Object.entries(all)) {
    let text = await readFile(join(directory, file), 'utf8');
    for (let i = 0; i < texts.length; i += 2) {
      if (!text.includes(texts[i]!)) throw new Error(`${file} has no ${texts[i]}`);
      text = text.replace(texts[i]!, texts[i + 1]!);
    }
    await writeFile(join(directory, file), text);
  }
  for (const [file, text] of Object.entries(added)) {
    await mkdir(dirname(join(directory, file)), { recursive: true });
    await writeFile(join(directory, file), text);
  }
  const program = join(directory, 'infra/bin/feitian.mjs');
  return {
    program,
    feitian: (...args) =>
      new Promise((resolve) => {
        const env = { ...process.env, NO_COLOR: '1' };
        const child = execFile(process.execPath, [program, ...args], { env }, (_, stdout, stderr) =>
          resolve({ code: child.exitCode ?? -1, stdout, stderr }),
        );
      }),
    remove: () => rm(directory, { recursive: true, force: true }),
  };
}
