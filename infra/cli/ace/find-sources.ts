import { lstat, readdir, readFile, readlink, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { type AppSource, isNeededForDetection } from '../../../services/ace/core/app-source.ts';
import {
  type IgnoreRules,
  isIgnored,
  isNeverSent,
  noRules,
  VIRTUAL_ENVIRONMENT_FILE,
  withIgnoreFile,
} from '../../../services/ace/core/ignore-rules.ts';
import { decodeText } from '../../../services/base/decode-text.ts';
import { messageOf } from '../../../services/base/errors.ts';
import { ArchiveCheck } from '../../../services/dayu/core/archive.ts';
import type { FoundEntry } from '../../../services/dayu/package/walk.ts';
import { UsageError } from '../../terminal/action.ts';

export interface Sources extends AppSource {
  /** The entries to upload, each directory before its contents. */
  entries: FoundEntry[];
  /** Files with settings and secrets, which are not uploaded. */
  secrets: string[];
}

/** For `feitian app push`: lists the files to upload, honouring .gitignore, and reads those that reveal the app's runtime, such as package.json. */
export async function findSources(directory: string): Promise<Sources> {
  const found = await stat(directory).catch((error) => refuse(directory, messageOf(error)));
  if (!found.isDirectory()) refuse(directory, 'is not a directory');
  const entries: FoundEntry[] = [];
  const secrets: string[] = [];
  const check = new ArchiveCheck();
  for await (const entry of walk(directory, '', noRules(), secrets)) {
    const problem = check.add(entry);
    if (problem) refuse(entry.path, `${problem.message}; remove it, or name it in .gitignore`);
    entries.push(entry);
  }
  const paths = entries.filter(({ kind }) => kind === 'file').map(({ path }) => path);
  const texts: Record<string, string> = {};
  for (const path of paths.filter(isNeededForDetection)) texts[path] = await readText(directory, path);
  return { entries, paths, texts, secrets };
}

async function* walk(root: string, prefix: string, parentRules: IgnoreRules, secrets: string[]): AsyncGenerator<FoundEntry> {
  const names = (await readdir(join(root, prefix))).sort();
  const rules = names.includes('.gitignore')
    ? withIgnoreFile(parentRules, await readText(root, `${prefix}.gitignore`), prefix)
    : parentRules;
  for (const name of names) {
    const path = `${prefix}${name}`;
    const found = await lstat(join(root, path));
    const isDirectory = found.isDirectory();
    if (isNeverSent(name) && found.isFile()) secrets.push(path);
    if (isNeverSent(name) || isIgnored(rules, path, isDirectory)) continue;
    const executable = (found.mode & 0o100) !== 0;
    if (isDirectory) {
      if (await isVirtualEnvironment(join(root, path))) continue;
      yield { path, kind: 'directory', bytes: 0, executable };
      yield* walk(root, `${path}/`, rules, secrets);
    } else if (found.isSymbolicLink()) {
      yield { path, kind: 'symlink', bytes: 0, target: await readlink(join(root, path)), executable };
    } else {
      yield { path, kind: found.isFile() ? 'file' : 'other', bytes: found.size, executable };
    }
  }
}

async function isVirtualEnvironment(directory: string): Promise<boolean> {
  return (await stat(join(directory, VIRTUAL_ENVIRONMENT_FILE)).catch(() => undefined)) !== undefined;
}

async function readText(directory: string, path: string): Promise<string> {
  try {
    return decodeText(await readFile(join(directory, path)));
  } catch (error) {
    return refuse(join(directory, path), messageOf(error));
  }
}

function refuse(path: string, why: string): never {
  throw new UsageError(`${path}: ${why}`);
}
