/** Feitian's own Python and JavaScript that runs in a program's process. */

import { chmodSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** Copies a package for the program, because the sandbox user may be unable to read Feitian's directory, and an image lacks it. */
export function copyPackage(from: URL, directory: string): void {
  const source = fileURLToPath(from);
  mkdirSync(directory, { recursive: true });
  for (const each of [dirname(directory), directory]) chmodSync(each, 0o755);
  for (const name of readdirSync(source).filter((each) => /\.(py|mjs|json)$/.test(each))) {
    writeFileSync(join(directory, name), readFileSync(join(source, name)));
    chmodSync(join(directory, name), 0o644);
  }
}

/** The command that calls `main` of a module. @param parent has the module's package, and replaces the working directory on Python's path */
export function pythonMain(module: string, parent: string, args: readonly string[] = []): string[] {
  const code = `import sys; sys.path = [sys.argv.pop(), *filter(None, sys.path)]; from ${module} import main; main()`;
  return ['python3', '-u', '-c', code, ...args, parent];
}
