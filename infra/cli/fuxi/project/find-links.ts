/** Finds the symbolic links of a project whose targets are sent too. */
import { lstatSync, realpathSync } from 'node:fs';
import { join, relative } from 'node:path';
import type { ProjectLink } from '../../../../services/fuxi/project-contract.ts';
import { directoriesOf } from './ignored-files.ts';
import type { ListedFile } from './list-project.ts';

/** @returns by the path of a file, the outermost link that leads to it */
export function findLinks(directory: string, files: readonly ListedFile[]): Map<string, ProjectLink> {
  const root = realpathSync.native(directory);
  const sent = new Set(files.map(({ path }) => path));
  const entries = new Set([...sent, ...[...sent].flatMap(directoriesOf)]);
  const links = new Map<string, ProjectLink>();
  for (const path of entries)
    if (lstatSync(join(root, path)).isSymbolicLink())
      links.set(path, { path, target: relative(root, realpathSync.native(join(root, path))) });
  const found = new Map<string, ProjectLink>();
  const incomplete = new Set<ProjectLink>();
  for (const file of sent) {
    const [link] = [...directoriesOf(file), file].flatMap((path) => links.get(path) ?? []);
    if (!link) continue;
    if (sent.has(link.target + file.slice(link.path.length))) found.set(file, link);
    else incomplete.add(link);
  }
  return new Map([...found].filter(([, link]) => !incomplete.has(link)));
}
