/**
 * Snakemake makes an output again if its rule, parameters or list of inputs differ from its record, or if it is recorded as incomplete. An output that
 * was sent without its records would count as up to date. So these go with it, although the rest of `.snakemake` stays behind.
 */
import { readdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { tryOr } from '../../../../services/base/errors.ts';
import { directoriesOf } from './ignored-files.ts';
import type { ListedFile, ProjectListing } from './list-project.ts';

export const snakemakeDirectories = ({ leftOut }: ProjectListing): string[] =>
  [...leftOut].flatMap(([path, reason]) => (/(^|\/)\.snakemake$/.test(path) && reason !== 'excluded' ? path : []));

/** A record is named for its output's path in Base64. A long name is split into directories that begin with `@`. */
const outputOf = (name: string): string => Buffer.from(name.replace(/[@/]/g, ''), 'base64url').toString();

export function findBuildRecords(root: string, listing: ProjectListing): ListedFile[] {
  const sent = new Set(listing.files.flatMap(({ path }) => [path, ...directoriesOf(path)]));
  const recordsIn = (directory: string): string[] =>
    tryOr(() => readdirSync(join(root, directory), { recursive: true, encoding: 'utf8' }), [] as string[])
      .filter((name) => sent.has(join(dirname(dirname(directory)), outputOf(name), '.')))
      .map((name) => `${directory}/${name}`);
  return snakemakeDirectories(listing)
    .flatMap((directory) => [`${directory}/metadata`, `${directory}/incomplete`].flatMap(recordsIn))
    .map((path) => ({ path, stats: statSync(join(root, path)) }))
    .filter(({ stats }) => stats.isFile());
}
