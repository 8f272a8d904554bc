/** Explains a failure that names a file which is on this machine, but is not sent with the job. */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { tryOr } from '../../../../services/base/errors.ts';
import { insidePath } from '../../../../services/base/inside-path.ts';
import { isObject } from '../../../../services/fuxi/core/document/query-files.ts';
import { packPrograms } from '../local-programs.ts';
import { isLocal, type JobDocument } from '../packing.ts';
import { choosePackageEntries, describeLeftOut } from './choose-files.ts';
import { findProject } from './find-project.ts';
import { IgnoredFiles } from './ignored-files.ts';
import { type LeftOutPaths, listProject } from './list-project.ts';
import { repositoryOf } from './tracked-files.ts';

const HINTS_MAX = 3;
/** An import names its file without the ending. */
const MODULE_ENDINGS = ['', '.py', '.js', '.ts', '.json'];

/** Git, DVC and GitPython say what they miss, but not always its path. */
const MISSING_REPOSITORY = /(not (in |inside )?a|no|valid) ?git ?repo|[\s'"/]\.git(?![\w/])/i;
/** It does not advise to send `.git`, which may hold logins, lie above the project, or only point to another directory. */
const GIT_HINT =
  '.git is not sent, because a task gets files without their history; if an empty repository will do, run "git init" first in the task, and otherwise pass what it needs from Git as a parameter';

/** The paths that a message may mean, relative to the working directory. A plain word counts only in quotes or before a colon. */
function pathsIn(message: string): string[] {
  const texts = [/(?<=['"`‘])[^'"`’\n]+(?=['"`’])/g, /(?<=: )[^:\n]+(?=: )/g].flatMap((pattern) => message.match(pattern) ?? []);
  const words = message.split(/\.?(?:[\s'"`‘’:,;()[\]=]|$)+/).filter((word) => /[./]/.test(word));
  const modules = texts.flatMap((text) => [text, text.replaceAll('.', '/')]).flatMap((text) => MODULE_ENDINGS.map((end) => text + end));
  const paths = [...modules, ...words].flatMap((text) => insidePath(text.replace(/^(?=\/).*\/work\/|\/$/g, '')) || []);
  // Stack traces name the libraries that the node has installed.
  return [...new Set(paths)].filter((path) => path !== '.' && path !== '.git' && !path.includes('node_modules'));
}

/** @param document as it is written. @param documentDirectory where it is. @returns a sentence for each such file */
export async function explainLeftBehind(message: string, document: JobDocument, documentDirectory: string): Promise<string[]> {
  const { directory } = findProject(document.project, documentDirectory, { mayBeImplied: true });
  // A file that can't be created lacks its directory.
  const localPaths = (root: string): string[] =>
    pathsIn(message).flatMap((path) =>
      existsSync(join(root, path)) ? path : isEmptyDirectory(join(root, dirname(path))) ? dirname(path) : [],
    );
  const explain = (root: string, sent: readonly string[], listing?: LeftOutPaths): string[] =>
    localPaths(root)
      .filter((path) => !sent.some((each) => each === path || each.startsWith(`${path}/`)))
      .flatMap((path) => whyNotSent(root, path, listing) ?? []);
  const lacksGit = MISSING_REPOSITORY.test(message) && repositoryOf(directory) && !new IgnoredFiles(directory).isWanted('.git', true);
  const hints = lacksGit ? [GIT_HINT] : [];
  const sharing: JobDocument['tasks'] = {};
  for (const [name, task] of Object.entries(document.tasks)) {
    if (!isObject(task)) continue;
    if (task.package === undefined) sharing[name] = { ...task, image: undefined };
    const root = isLocal(task.package) && resolve(directory, task.package);
    if (!root || localPaths(root).length === 0) continue;
    const chosen = await choosePackageEntries(root, task);
    hints.push(...explain(root, chosen.entries.map(pathOf), chosen));
  }
  if (Object.keys(sharing).length > 0 && document.programs === undefined && localPaths(directory).length > 0) {
    const { project, archives } = await packPrograms({ ...document, tasks: sharing }, documentDirectory, 'local');
    const sent = project?.manifest.files.map(pathOf) ?? archives.flatMap(({ names }) => names);
    hints.push(...explain(directory, sent, project && listProject(directory, new Set())));
  }
  return [...new Set(hints)].slice(0, HINTS_MAX);
}

const isEmptyDirectory = (path: string): boolean => tryOr(() => readdirSync(path).length === 0, false);

const pathOf = ({ path }: { path: string }): string => path;

function whyNotSent(root: string, path: string, listing: LeftOutPaths | undefined): string | undefined {
  if (!listing) return `${path} is not sent, because the job has no project; to send it, add "project": "." to the document`;
  const isDirectory = statSync(join(root, path)).isDirectory();
  const empty = `${path} is not sent, because no file in it is; to send it, add a file such as ${path}/.gitkeep`;
  return describeLeftOut(listing, path) ?? (isDirectory ? empty : undefined);
}
