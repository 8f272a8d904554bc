/** Finds the models of a document on the disk. */

import { readdirSync, statSync } from 'node:fs';
import { join, normalize } from 'node:path';
import { tryOr } from '../../../../services/base/errors.ts';
import { describeProblem } from '../../../../services/base/problems.ts';
import { modelsOf, withModels } from '../../../../services/fuxi/core/document/models.ts';
import { isObject } from '../../../../services/fuxi/core/document/query-files.ts';
import { UsageError } from '../../../terminal/action.ts';
import { adviceForMissing, assertInside, findProject } from './find-project.ts';

/** Hidden files and directories are left out, such as the copies that editors keep. */
const filesBelow = (root: string, directory: string): string[] =>
  readdirSync(join(root, directory))
    .filter((name) => !name.startsWith('.'))
    .map((name) => join(directory, name))
    .flatMap((path) => (statSync(join(root, path), { throwIfNoEntry: false })?.isDirectory() ? filesBelow(root, path) : path));

/** Adds a task for each model. A directory that only the document's `files` have is left to the parser. Errors: UsageError. */
export function withModelFiles(document: unknown, documentDirectory: string): unknown {
  const { directory } = modelsOf(document);
  if (directory === undefined || !isObject(document)) return document;
  const project = findProject(document.project, documentDirectory, { mayBeImplied: false });
  if (normalize(directory).split('/')[0] !== '.') assertInside(project, directory.replace(/\/+$/, ''), 'models');
  const path = join(project.directory, directory);
  if (!tryOr(() => statSync(path).isDirectory(), false)) {
    if (document.files) return document;
    throw new UsageError([`models: there is no directory ${path}`, adviceForMissing(project, directory)].filter(Boolean).join('. '));
  }
  const { document: expanded, problems } = withModels(document, filesBelow(project.directory, directory));
  if (problems.length > 0) throw new UsageError(problems.map(describeProblem).join('\n'));
  return expanded;
}
