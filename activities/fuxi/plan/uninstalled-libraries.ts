import { memoize } from '../../../services/base/memoize.ts';
import type { Job, Task } from '../../../services/fuxi/core/document/job.ts';
import { groupWarnings } from '../../../services/fuxi/core/job-master/warnings.ts';
import { describeUninstalled, hasPythonList, uninstalledFiles } from '../../../services/libraries/client.ts';
import type { Language } from '../../../services/libraries/contract.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { readProgramFiles } from '../reuse/read-program-files.ts';

/**
 * Warns of each task whose libraries are listed only in a file that no node installs. It looks in the document's `files` and in a task's `package`.
 * Whoever packs a project warns of that (infra/cli/fuxi/library-problems.ts).
 * @param job admitted, because the warnings show names in its packages
 */
export async function uninstalledLibraryWarnings(pangu: PanguClient, job: Job): Promise<string[]> {
  const inline = Object.keys(job.files ?? {});
  const pathsIn = memoize(async (archive: string): Promise<string[]> => {
    // A node may still have a package that can't be read now.
    const files = await readProgramFiles(pangu, { programs: archive }).catch(() => undefined);
    return files?.all.map(({ path }) => path) ?? [];
  });
  const warnings: string[] = [];
  for (const task of Object.values(job.tasks)) {
    const languages = languagesOf(task);
    if (languages.length === 0) continue;
    const packaged = task.package === undefined ? [] : await pathsIn(task.package);
    const has = (path: string): boolean => inline.includes(path) || packaged.includes(path);
    for (const language of languages) {
      // Each run repeats these warnings, so following the advice must end them.
      if (language === 'python' && hasPythonList(has)) continue;
      const paths = uninstalledFiles(language, has);
      if (paths.length > 0) warnings.push(`${task.name}: ${describeUninstalled(language, paths)}`);
    }
  }
  return groupWarnings(warnings, job.order);
}

/** The languages whose libraries the task may expect from its files. */
function languagesOf({ program, image, libraries }: Task): Language[] {
  if (image !== undefined || libraries?.requirements) return [];
  // Without a requirement file that nodes know, a command or a module asks for no libraries.
  if (program.kind === 'command') return ['python', 'node'];
  if (program.kind === 'module') return ['node'];
  return libraries?.files && libraries.language ? [libraries.language] : [];
}
