/** Finds the files of a tree by their versions: among a task's attachments, or where an earlier run has published them. */

import { inParallel } from '../../../services/base/in-parallel.ts';
import { taskDirectory } from '../../../services/fuxi/contract.ts';
import { filesProblem } from '../../../services/fuxi/core/plan/file-names.ts';
import type { TaskTable, TreePlaces } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { KeptFiles } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { comparePaths } from '../../../services/fuxi/core/reuse/used-files.ts';
import { attachmentsIn, type NamedFile, savedDirectory, type TreeEntry } from '../../../services/fuxi/files-contract.ts';
import { patternBelow } from '../../../services/pangu/client.ts';
import type { FileStat, PanguClient } from '../../../services/pangu/contract.ts';
import { refuse } from '../failures.ts';
import { readStored } from '../plan/store-plan.ts';
import { LOCATE_CONCURRENCY } from './find-input.ts';
import { outputFiles } from './output-files.ts';
export class TreeStock {
  readonly #byVersion = new Map<string | undefined, FileStat[]>();

  /** Later places are preferred, and no other job changes the attachments. */
  static async list(pangu: PanguClient, { destination, directories }: TreePlaces): Promise<TreeStock> {
    const stock = new TreeStock();
    for (const place of [destination, ...new Set(directories.map((directory) => attachmentsIn(directory, 'files')))])
      for (const file of await pangu.glob(patternBelow(place)))
        stock.#byVersion.get(file.version)?.push(file) ?? stock.#byVersion.set(file.version, [file]);
    return stock;
  }

  /** Equal entries each get a file of their own, because publishing moves it. Undefined if one is missing. */
  take(entries: readonly TreeEntry[]): FileStat[] | undefined {
    const files = entries.map(({ version }) => this.#byVersion.get(version)?.pop());
    return files.every((file) => file !== undefined) ? files : undefined;
  }
}

/** The manifests of all instances, ordered by name. An unwritten file counts once, and only if no instance has written that name. */
export async function treeEntries(pangu: PanguClient, runId: string, table: Omit<TaskTable, 'position'>): Promise<TreeEntry[]> {
  const manifests: TreeEntry[][] = [];
  const read = async ({ path }: FileStat): Promise<void> => void manifests.push(await readStored<TreeEntry[]>(pangu, path));
  await inParallel(await outputFiles(pangu, runId, { ...table, position: 0 }), LOCATE_CONCURRENCY, read);
  const entries = manifests.flat();
  const written = entries.filter(({ isUnwritten }) => !isUnwritten);
  const unwritten = new Map(entries.filter(({ isUnwritten }) => isUnwritten).map((entry) => [entry.name, entry]));
  for (const { name } of written) unwritten.delete(name);
  return [...written, ...unwritten.values()].sort((a, b) => comparePaths(a.name, b.name));
}

/** The tree of a finished task, ordered by name. Failures: InvalidJob, StorageFailed, KeptOutputLost. */
export async function treeFiles(pangu: PanguClient, runId: string, table: Omit<TaskTable, 'position'>): Promise<NamedFile[]> {
  const { task, reused, treePlaces } = table;
  const earlier = [...treePlaces!.directories, ...(reused ? (await readStored<KeptFiles>(pangu, reused)).directories : [])];
  const [stock, entries] = await Promise.all([
    TreeStock.list(pangu, { ...treePlaces!, directories: [...earlier, taskDirectory(runId, task), savedDirectory(runId, task)] }),
    treeEntries(pangu, runId, table),
  ]);
  const problem = filesProblem(entries);
  if (problem) throw refuse('InvalidJob', `the output of ${task} ${problem}`);
  const files = stock.take(entries);
  if (!files) throw refuse('KeptOutputLost', `files of ${task} were removed or changed while this run used them; run the job again`);
  return entries.map(({ name, size, version }, i) => ({ name, size, path: files[i]!.path, version: files[i]!.id, content: version }));
}
