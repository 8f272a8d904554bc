/** Finds the project of a job document: the directory that is sent with the job, and that the paths of its programs are relative to. */
import { existsSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, relative, resolve } from 'node:path';
import { tryOr } from '../../../../services/base/errors.ts';
import { insidePath } from '../../../../services/base/inside-path.ts';
import { UsageError } from '../../../terminal/action.ts';

const PROJECT_FILES = ['pyproject.toml', 'requirements.txt', 'package.json', 'tsconfig.json'];

export interface Project {
  directory: string;
  /** `named`: by the field `project`. `implied`: by one of `PROJECT_FILES` beside the document. `none`: only the files that tasks name are sent. */
  kind: 'named' | 'implied' | 'none';
  documentDirectory: string;
}

/** A home directory has private files, even if a package.json has strayed there. */
const looksLikeProject = (directory: string): boolean =>
  directory !== tryOr(homedir, undefined) && PROJECT_FILES.some((name) => existsSync(join(directory, name)));

/** @param field the document's `project`. Errors: UsageError. */
export function findProject(field: unknown, given: string, { mayBeImplied }: { mayBeImplied: boolean }): Project {
  const documentDirectory = resolve(given);
  if (typeof field !== 'string' || field === '')
    return {
      directory: documentDirectory,
      kind: mayBeImplied && looksLikeProject(documentDirectory) ? 'implied' : 'none',
      documentDirectory,
    };
  const directory = resolve(documentDirectory, field);
  if (!tryOr(() => statSync(directory).isDirectory(), false))
    throw new UsageError(`project: there is no directory ${directory}; the path is relative to the document`);
  return { directory, kind: 'named', documentDirectory };
}

export function* ancestorsOf(directory: string): Generator<string> {
  for (let each = directory; each !== dirname(each); each = dirname(each)) yield dirname(each);
}

export const fieldFor = ({ documentDirectory }: Project, directory: string): string =>
  `"project": "${relative(documentDirectory, directory) || '.'}"`;

/** Errors: UsageError, with the smallest project that has the file. */
export function assertInside(project: Project, path: string, at: string): void {
  if (insidePath(path) !== undefined) return;
  const file = resolve(project.directory, path);
  const around = [project.directory, ...ancestorsOf(project.directory)].filter((each) => insidePath(relative(each, file)) !== undefined);
  const directory = around.slice(0, 3).find(looksLikeProject) ?? around[0] ?? project.directory;
  const where = project.kind === 'named' ? 'the project' : "the document's directory";
  const advice = `write it as ${relative(directory, file)}`;
  throw new UsageError(
    directory === project.directory
      ? `${at}: ${path} must be relative to ${where}; ${advice}`
      : `${at}: ${path} is outside ${where}, so the nodes would not get it; set ${fieldFor(project, directory)}, and ${advice}`,
  );
}

/** For a file that the project lacks: the advice to name a directory further up that has it. */
export function adviceForMissing(project: Project, path: string): string | undefined {
  const directory = [...ancestorsOf(project.directory)].find((each) => existsSync(join(each, path)));
  return directory && `${join(directory, path)} exists; to use it, set ${fieldFor(project, directory)}`;
}
