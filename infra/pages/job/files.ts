/** The files that a job has published with `output: { files }`. */

import { ignoreCodes } from '../../../services/base/errors.ts';
import { plainPath } from '../../../services/lineage/core/locations.ts';
import type { FileStat, PanguClient } from '../../../services/pangu/contract.ts';
import { usePangu } from '../../connect/cluster.ts';
import { formatBytes, formatTime, quantity } from '../../terminal/units.ts';
import type { Viewer } from '../contract.ts';
import { gallery } from '../data/images.ts';
import { dataLink } from '../data/links.ts';
import type { Content } from '../html.ts';
import { heading, hint, table } from '../widgets.ts';
import type { Run } from './run.ts';

const FILES_MAX = 50;

export async function renderOutputFiles(viewer: Viewer, { overview }: Run): Promise<Content> {
  const { progress, plan } = (await overview()) ?? {};
  const trees = plan?.outputs.filter(({ isTree }) => isTree) ?? [];
  if (trees.length === 0 || progress!.trial || !(progress!.phase === 'done' || progress!.isPublished)) return undefined;
  return usePangu(viewer, (pangu) =>
    Promise.all(
      trees.map(async ({ task, directory }) => {
        const [root, files] = [plainPath(directory), [] as FileStat[]];
        await addFirstFiles(pangu, root, files).catch(ignoreCodes('ENOENT'));
        return [
          heading(`Files of ${task}`),
          hint(
            `This run has published ${quantity(progress!.tasks[task]!.recordsOut, 'file')}. Here ${files.length < FILES_MAX ? 'is what' : `are the first ${FILES_MAX} that`} `,
            dataLink(root),
            ' has now.',
          ),
          await gallery(pangu, files),
          table(
            `Files of ${task}`,
            ['Name', 'Size', 'Changed'],
            files.map(({ path, size, modifiedAtMs }) => [
              dataLink(path, path.slice(root.length + 1)),
              formatBytes(size),
              formatTime(modifiedAtMs),
            ]),
          ),
        ];
      }),
    ),
  );
}

async function addFirstFiles(pangu: PanguClient, directory: string, files: FileStat[]): Promise<void> {
  for await (const entry of pangu.readdir(directory)) {
    if (files.length >= FILES_MAX) return;
    if (entry.type === 'file') files.push(entry);
    else await addFirstFiles(pangu, entry.path, files);
  }
}
