/** Prepares a job for submission: reads its document from a file and uploads its programs to Pangu. */

import { basename, dirname, resolve } from 'node:path';
import type { Client } from '@temporalio/client';
import { formatBytes } from '../../../services/base/units.ts';
import { withoutOrder } from '../../../services/fuxi/core/reuse/file-order.ts';
import type { ProjectFile } from '../../../services/fuxi/project-contract.ts';
import type { Revision } from '../../../services/fuxi/repository-contract.ts';
import type { FetchedSource } from '../../../services/fuxi/source-contract.ts';
import { readClusterFile, withPangu } from '../../connect/cluster.ts';
import { commandPrincipal } from '../../connect/principal.ts';
import { findVisibleSchedule } from '../../temporal/visible-schedule.ts';
import { withNpxPrefix } from '../../terminal/action.ts';
import { type DocumentTransform, readJobDocument } from './job-document.ts';
import type { JsonObject } from './job-values.ts';
import { sendArchives } from './local-programs.ts';
import { type PackedPrograms, packingNotes } from './packing.ts';
import { listNames } from './project/choose-files.ts';

/** Where a job's document came from. It is kept in the workflow's memo, so that the job's programs can be found again. */
export interface JobSource {
  /** Absent if another Temporal client has sent it. */
  directory?: string;
  /** Absent for standard input. */
  file?: string;
  repository?: Revision | undefined;
  /** Set if the cluster has fetched it. */
  fetched?: FetchedSource;
}

export type LocalSource = JobSource & { directory: string };

export interface PreparedJob {
  document: JsonObject;
  source?: JobSource | undefined;
  /** The id of the run that this job runs again. */
  rerunOf?: string | undefined;
}

export async function prepareJob(
  file: string,
  dir: string,
  transform: DocumentTransform,
  selectors?: readonly string[],
): Promise<PreparedJob> {
  const cluster = await readClusterFile(dir);
  const packed = await readJobDocument(file, cluster.name, transform, (await commandPrincipal(cluster))?.team);
  if (selectors) {
    const { selectedDocument } = await import('./select-part.ts');
    packed.document = selectedDocument(packed.document as JsonObject, packed.job, selectors);
  }
  return { document: await uploadPrograms(packed, dir), source: sourceOfFile(file) };
}

export const sourceOfFile = (file: string): LocalSource =>
  file === '-' ? { directory: resolve() } : { directory: resolve(dirname(file)), file: resolve(file) };

export const APPLY_AGAIN = 'to change that, use `feitian job apply` or `feitian job schedule` again';

/** Warns if the job's schedule still has the old programs or tasks. Updating it is easy to forget after fixing a job by hand. */
export async function warnOfOldSchedule(client: Client, document: JsonObject): Promise<void> {
  const workOf = ({ tasks, pipes, programs }: JsonObject): string => withoutOrder(JSON.stringify([tasks, pipes, programs]));
  const schedule = await findVisibleSchedule(client, document.name as string);
  if (!schedule || workOf(schedule.document) === workOf(document)) return;
  process.stderr.write(withNpxPrefix(`feitian: the schedule of ${schedule.name} still has other programs or tasks; ${APPLY_AGAIN}\n`));
}

export function printPackingNotes(packed: PackedPrograms): void {
  for (const note of packingNotes(packed)) process.stderr.write(withNpxPrefix(`feitian: ${note}\n`));
}

/** Uploads the packed programs, and warns of files that are left out. @returns the document to submit */
export async function uploadPrograms(packed: PackedPrograms, dir: string): Promise<JsonObject> {
  printPackingNotes(packed);
  await sendPrograms(packed, dir);
  return packed.document as JsonObject;
}

/** Uploads the packed programs. The caller tells of files that are left out. */
export async function sendPrograms({ archives, images, project }: PackedPrograms, dir: string): Promise<void> {
  const names = [...archives.flatMap(({ names }) => names), ...images.map(({ file }) => basename(file))];
  if (names.length > 0) process.stderr.write(`feitian: sending ${listNames([...new Set(names)])} with the job\n`);
  const announce = (files: ProjectFile[]): void => {
    const size = formatBytes(files.reduce((sum, { bytes }) => sum + bytes, 0));
    process.stderr.write(
      `feitian: sending what is new in the project ${project!.directory}: ${listNames(files.map(({ path }) => path))} (${size})\n`,
    );
  };
  if (names.length > 0 || project) await withPangu(dir, (pangu) => sendArchives(pangu, archives, images, project, announce));
}
