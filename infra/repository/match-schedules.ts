/** Matches the documents of a request with the schedules: which jobs are new, changed, renamed or removed. */

import { isDeepStrictEqual } from 'node:util';
import type { Client } from '@temporalio/client';
import { hashOf } from '../../activities/fuxi/hash.ts';
import { ignoreCodes } from '../../services/base/errors.ts';
import { mapInParallel } from '../../services/base/in-parallel.ts';
import { needsFiles } from '../../services/fuxi/core/document/job.ts';
import { firstNameOf, formerNamesOf } from '../../services/fuxi/core/document/job-names.ts';
import { nameOf } from '../../services/fuxi/core/record/describe-changes.ts';
import { documentChanges } from '../../services/fuxi/core/record/document-versions.ts';
import type { JsonObject } from '../../services/fuxi/core/schedule/job-dates.ts';
import type { JobChange, Revision } from '../../services/fuxi/repository-contract.ts';
import { applyId } from '../../services/fuxi/repository-contract.ts';
import { deployedJobOf, deploymentOf, isDeployedPipeline, readVersions } from '../pipelines/versions.ts';
import type { JobSchedule } from '../temporal/job-schedules.ts';
import { findSchedule, HOW_TO_TAKE_OVER, jobSchedules, revisionOf } from '../temporal/job-schedules.ts';
import type { RepositoryContext } from './context.ts';
import { groupOf, maySee } from './context.ts';
import { compileJob } from './job-graph.ts';
import type { SentJob } from './sent-jobs.ts';

export interface Change extends JobChange {
  sent?: SentJob;
  /** What its schedule has afterwards. */
  document?: JsonObject;
  /** Its schedule. */
  stored?: JobSchedule | undefined;
  /** The schedules that it has under other names. */
  former: JobSchedule[];
}

export interface Comparison {
  changes: Change[];
  /** All schedules of the cluster. */
  schedules: JobSchedule[];
  /** Those that the request leaves alone. */
  others: JobSchedule[];
  state: string;
}

export const isOfRepository = (schedule: JobSchedule, repository: Revision | undefined): boolean => {
  const owner = revisionOf(schedule);
  return owner !== undefined && repository !== undefined && applyId(owner) === applyId(repository);
};

export const publicChange = ({ job, kind, from, parts, isPipeline }: Change): JobChange => ({ job, kind, from, parts, isPipeline });

export async function compareJobs(context: RepositoryContext): Promise<Comparison> {
  const { request, sent, sources } = context;
  const schedules = await readSchedules(
    sources.client,
    sent.jobs.flatMap(({ document }) => [document.name, ...formerNamesOf(document)]),
  );
  const visible = schedules.filter(({ document }) => maySee(context, document));
  const unnamed = visible.filter(({ name }) => !sent.jobs.some(({ document }) => document.name === name && document.schedule));
  const changes: Change[] = [];
  for (const job of sent.jobs) {
    const { document } = job;
    const isFormer = (other: JobSchedule): boolean =>
      groupOf(other.document) === groupOf(document) &&
      (formerNamesOf(document).includes(other.name) ||
        (isOfRepository(other, request.repository) && firstNameOf(other.document) === firstNameOf(document)));
    const stored = visible.find(({ name }) => name === document.name);
    if (document.schedule) changes.push(await scheduleChangeOf(context, job, stored, unnamed.filter(isFormer)));
    else if (isDeployedPipeline(document)) changes.push(await changeOf(context, job, await deployedDocument(context, document.name)));
  }
  const left = sent.isIncomplete ? [] : unnamed.filter((each) => !changes.some(({ former }) => former.includes(each)));
  for (const stored of left.filter((each) => isOfRepository(each, request.repository)))
    changes.push({
      job: stored.name,
      kind: 'removed',
      parts: [],
      stored,
      former: [],
      ...(isDeployedPipeline(stored.document) && { isPipeline: true }),
    });
  const touched = changes.flatMap(({ stored, former }) => (stored ? [stored, ...former] : former));
  const state = hashOf(touched.map((each) => [each.document, revisionOf(each)]));
  return { changes, schedules, others: schedules.filter((each) => !touched.includes(each)), state };
}

/** Temporal's list lags, so the named schedules are also looked up. */
async function readSchedules(client: Client, names: readonly string[]): Promise<JobSchedule[]> {
  const listed = await jobSchedules(client);
  const unlisted = [...new Set(names)].filter((name) => name.length <= 100 && !listed.some((each) => each.name === name));
  return [...listed, ...(await mapInParallel(unlisted, 8, (name) => findSchedule(client, name)))].filter((each) => each !== undefined);
}

async function deployedDocument(context: RepositoryContext, name: string): Promise<JsonObject | undefined> {
  const service = await context.services.dayuMaster
    .application({ application: deploymentOf(name) })
    .catch(ignoreCodes('UnknownApplication', 'InvalidArgument'));
  const document = service && deployedJobOf(service)?.document;
  if (!document || !maySee(context, document)) return undefined;
  const { current: version } = await readVersions(context.sources.client, name);
  return { ...document, pipeline: { ...(document.pipeline as object), version } };
}

/** Each job of a project gets all of its files, although most queries open none. */
async function opensFiles(context: RepositoryContext, document: JsonObject): Promise<boolean> {
  const node = await compileJob(context, document, true);
  return Array.isArray(node) || node.job.pipeline !== undefined || Object.values(node.resolved.tasks).some(needsFiles);
}

async function changeOf(context: RepositoryContext, sent: SentJob, before: JsonObject | undefined): Promise<Change> {
  const { document } = sent;
  const all = before ? documentChanges(before, document) : [];
  const needsUpload = all.some(({ kind }) => kind === 'upload') && (await opensFiles(context, document));
  const parts = all.filter(({ kind }) => kind !== 'upload' || needsUpload).map(nameOf);
  const kind = !before ? 'new' : parts.length > 0 ? 'changed' : 'unchanged';
  return { job: document.name, kind, parts, sent, document, former: [], ...(isDeployedPipeline(document) && { isPipeline: true }) };
}

async function scheduleChangeOf(
  context: RepositoryContext,
  sent: SentJob,
  stored: JobSchedule | undefined,
  former: JobSchedule[],
): Promise<Change> {
  const { repository, force } = context.request;
  const change = { ...(await changeOf(context, sent, (stored ?? former[0])?.document)), stored, former };
  if (former[0]) return { ...change, kind: 'renamed', from: former[0].name, parts: change.parts.filter((part) => part !== 'renamedFrom') };
  if (!stored) return { ...change, from: formerNamesOf(sent.document).at(-1) };
  if (change.kind === 'changed' || !repository) return change;
  const isCurrent = !force && isDeepStrictEqual(revisionOf(stored), repository) && !stored.described.state.note?.endsWith(HOW_TO_TAKE_OVER);
  // Another checkout of the same files may have other modification times, which are in the names of its uploads.
  const document = { ...stored.document, user: sent.document.user };
  return { ...change, document, kind: !revisionOf(stored) ? 'adopted' : isCurrent ? 'unchanged' : 'saved' };
}
