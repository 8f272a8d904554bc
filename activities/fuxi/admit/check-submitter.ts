import { messageOf, tryOr } from '../../../services/base/errors.ts';
import { isOssPath, parseObjectPath } from '../../../services/datasets/core/object-path.ts';
import { isOutsidePath, parseOutsidePath } from '../../../services/datasets/core/outside-path.ts';
import { isSharedDirectoryPath, pathOnNode } from '../../../services/datasets/core/shared-path.ts';
import { jobChallenge } from '../../../services/fuxi/client.ts';
import type { DeclaredInput } from '../../../services/fuxi/core/document/declared-data.ts';
import { type EncodedJob, encodeJob } from '../../../services/fuxi/core/document/encoding.ts';
import { fileSourcesOf, patternSource, sqlTablesOf } from '../../../services/fuxi/core/document/inputs.ts';
import type { Job, Task } from '../../../services/fuxi/core/document/job.ts';
import { isUserOf, NO_USER } from '../../../services/fuxi/core/document/job-user.ts';
import { baseDirectoryOf, type FileAccess, fileAccessesOf } from '../../../services/fuxi/core/document/submission.ts';
import { isUploadedTable } from '../../../services/fuxi/core/document/uploaded-table.ts';
import { publishedSchemaOf } from '../../../services/fuxi/core/kinds/program-facts.ts';
import { quotaResource } from '../../../services/fuxi/master-contract.ts';
import { schemaOfTable } from '../../../services/fuxi/mirror-contract.ts';
import type { Caller } from '../../../services/kuafu/guard-contract.ts';
import { resourceOf } from '../../../services/kuafu/resource-contract.ts';
import { functionResource, schemaResource } from '../../../services/odps/client.ts';
import { functionLocation, jobTableName } from '../../../services/odps/core/table-name.ts';
import { keyResource } from '../../../services/oss/files-contract.ts';
import { pathResource } from '../../../services/pangu/client.ts';
import { bindingPermissions, secretPermissions } from '../../../services/secrets/contract.ts';
import { type ActivityCaller, activityCaller } from '../../caller.ts';
import { assertPermitted, type RequiredPermission, type SignatureGuard, signerOf } from '../../signed-by.ts';
import { refuse } from '../failures.ts';
import { type ResolvedTask, readsCatalogue, withViews } from '../inputs/resolve-task.ts';
import { tablePermission } from './table-permission.ts';

/** Dependencies of the signature check, in clusters that require signed jobs (`requireSubmitter`). */
export interface Submitters {
  guard: SignatureGuard;
  cluster: string;
}

const METHOD = 'fuxi.planJob';

/**
 * Checks that a job's signature is valid for this job (see services/fuxi/core/document/submission.ts), and that its submitter may access all files, tables and secrets
 * that the job uses. `linked` is the job with the tables that its queries name.
 * Failures: SubmitterUnknown, PermissionDenied.
 */
export async function checkSubmitter(submitters: Submitters, job: Job, workflowId: string, nowMs: number, linked = job): Promise<void> {
  const { guard, cluster } = submitters;
  const signer = await signerOfJob(submitters, encodeJob(job), workflowId, nowMs);
  // Services sign the jobs of queries and builds for the users who asked for them.
  if (job.user !== NO_USER && !isUserOf(signer.name, job.user) && !signer.name.startsWith('service/'))
    throw refuse(
      'PermissionDenied',
      `${signer.name} has signed a job of the user ${job.user}; remove "user" from the document, and sign it again`,
    );
  assertPermitted(guard, signer, METHOD, jobPermissions(signer, linked, cluster));
}

/** Verifies a job's signature as of `nowMs`. Failure: SubmitterUnknown. */
export async function signerOfJob(
  { guard, cluster }: Submitters,
  job: EncodedJob | undefined,
  workflowId: string,
  nowMs: number,
): Promise<Caller> {
  if (!job?.submitter)
    throw refuse(
      'SubmitterUnknown',
      'this cluster requires signed jobs; "feitian job submit --sign" signs the job with the identity in FEITIAN_IDENTITY',
    );
  const challenge = jobChallenge(cluster, job, workflowId, job.submitter.expires);
  return await signerOf(guard, job.submitter, challenge, { what: 'job', nowMs });
}

/** Checks a linked job against the rights of whoever started it through the gate. Failure: PermissionDenied. */
export function checkCaller(linked: Job): void {
  assertOwnConnections(linked);
  const caller = activityCaller();
  const missing = caller && missingRight(caller, linked);
  if (missing) throw refuse('PermissionDenied', `${caller.name} may not run this job: ${missing}`);
}

/** A job uses only the connections of its quota group, whatever rights its submitter has. Failure: PermissionDenied. */
export function assertOwnConnections(job: Job): void {
  const isOwn = (path: string): boolean => tryOr(() => parseOutsidePath(path).group === job.quotaGroup, false);
  const foreign = fileAccessesOf(job).find(({ path }) => isOutsidePath(path) && !isOwn(path));
  if (foreign)
    throw refuse('PermissionDenied', `${foreign.path} is not of the quota group ${job.quotaGroup}; name a bucket with "connection"`);
}

/** A view may have changed since the job was admitted. Failure: PermissionDenied. */
export function checkResolvedTask(resolved: ResolvedTask): void {
  const caller = activityCaller();
  if (!caller || Object.keys(resolved.definitions).length === 0) return;
  const refusal = refusalBy(caller.may);
  const task = withViews(resolved);
  const missing = [...filePermissions({ tasks: { task } }, caller.cluster), ...taskPermissions({ refusal }, task, caller.cluster)]
    .map(({ operation, resource }) => refusal(operation, resource))
    .find(Boolean);
  if (missing) throw refuse('PermissionDenied', `${caller.name} may not run the task ${resolved.task.name}: ${missing}`);
}

/** The files, tables and functions that a task reads. @param task with its views */
export const inputNamesOf = (task: Task): string[] => [
  ...fileSourcesOf(task).map(({ filePattern }) => filePattern),
  ...sqlTablesOf(task).map(([, { sqlTable }]) => jobTableName(sqlTable)),
  ...functionsOf(task).map(functionLocation),
];

/** A signature can't be checked again later, so a task of a signed job may read only what its views read when the job began. Failure: PermissionDenied. */
export function checkAdmitted(resolved: ResolvedTask, admitted: readonly string[] | undefined): void {
  if (admitted && !activityCaller() && readsCatalogue(resolved.task))
    throw refuse(
      'PermissionDenied',
      `task ${resolved.task.name} lists tables, which a signed job can't: its rights are known only when it begins`,
    );
  const added = admitted && inputNamesOf(withViews(resolved)).find((name) => !admitted.includes(name));
  if (added)
    throw refuse(
      'PermissionDenied',
      `task ${resolved.task.name} would read ${added}, which it did not when this signed job began; submit the job again`,
    );
}

export const functionsOf = ({ program }: Task): string[] =>
  program.kind === 'sql' ? (program.functions ?? []).map(({ name }) => name) : [];

export const refusalBy =
  (may: ActivityCaller['may']) =>
  (operation: string, resource: string): string | undefined =>
    may(operation, resource) ? undefined : `that needs the right ${resource}:${operation}`;

/** Unlike a signer, this caller also needs rights on what the job only waits for, watches or records as its source. */
export function missingRight(
  { may, cluster }: Pick<ActivityCaller, 'may' | 'cluster'>,
  linked: Job,
  watched: readonly DeclaredInput[] = [],
): string | undefined {
  const refusal = refusalBy(may);
  // The plan of such a task names files and tables that are read unchecked.
  const hasPlan = Object.values(linked.tasks).some(({ program }) => program.kind === 'query');
  const { after, valuesFrom } = linked;
  const observed = [...watched, ...(Array.isArray(valuesFrom) ? valuesFrom.map(patternSource) : [])];
  const toRead = (resource: string): RequiredPermission => ({ operation: 'read', resource });
  return [
    ...jobPermissions({ refusal }, linked, cluster),
    ...(after?.jobs ?? []).flatMap(({ group }) => (group && group !== linked.quotaGroup ? toRead(quotaResource(group, cluster)) : [])),
    ...(hasPlan ? [{ operation: 'admin', resource: pathResource('/', cluster) }] : []),
    ...observed.map((input) =>
      input.kind === 'sql'
        ? tablePermission({ refusal }, 'read', input.table.sqlTable, cluster)
        : filePermission({ operation: 'read', path: baseDirectoryOf(input.file.filePattern) }, cluster),
    ),
  ]
    .map(({ operation, resource }) => refusal(operation, resource))
    .find(Boolean);
}

/** The rights that a linked job needs: on its quota group, files, tables, secrets and bindings. Failure: PermissionDenied, for an invalid path. */
export function jobPermissions(signer: Pick<Caller, 'refusal'>, linked: Job, cluster: string): RequiredPermission[] {
  // A trial only reads its destinations.
  const needed = (operation: string): string => (linked.trial && operation === 'write' ? 'read' : operation);
  const refusal: Caller['refusal'] = (operation, resource) => signer.refusal(needed(operation), resource);
  const ofTasks = Object.values(linked.tasks).flatMap((task) => taskPermissions({ refusal }, task, cluster));
  const wanted = [
    { operation: 'run', resource: quotaResource(linked.quotaGroup, cluster) },
    ...filePermissions(linked, cluster),
    ...ofTasks,
  ];
  return wanted.map(({ operation, resource }) => ({ operation: needed(operation), resource }));
}

/** Only its owner knows the path of an uploaded table. */
const filePermissions = (job: Pick<Job, 'tasks' | 'after'>, cluster: string): RequiredPermission[] =>
  fileAccessesOf(job)
    .filter(({ operation, path }) => operation !== 'read' || !isUploadedTable(path))
    .map((access) => filePermission(access, cluster));

export const filePermission = ({ operation, path }: FileAccess, cluster: string): RequiredPermission => ({
  operation: isOutsidePath(path) ? 'run' : operation,
  resource: resourceAt(path, cluster),
});

function taskPermissions(signer: Pick<Caller, 'refusal'>, task: Task, cluster: string): RequiredPermission[] {
  const { load, program, secrets = {}, bind = {} } = task;
  const published = publishedSchemaOf(program);
  const toWriteSchema = (schema: string): RequiredPermission => ({ operation: 'write', resource: schemaResource(schema, cluster) });
  return [
    ...secretPermissions(Object.values(secrets), cluster),
    ...bindingPermissions(bind, cluster),
    ...sqlTablesOf(task).map(([, { sqlTable }]) => tablePermission(signer, 'read', sqlTable, cluster)),
    ...functionsOf(task).map((name): RequiredPermission => ({ operation: 'read', resource: functionResource(name, cluster) })),
    ...(load ? [tablePermission(signer, 'write', load.table, cluster)] : []),
    ...(load?.createsSchema ? [toWriteSchema(schemaOfTable(load.table))] : []),
    ...(published !== undefined ? [toWriteSchema(published)] : []),
  ];
}

/** The resource name of a path: in a directory that all nodes mount, in a bucket, or in Pangu. */
export function resourceAt(path: string, cluster: string): string {
  try {
    if (isSharedDirectoryPath(path)) return resourceOf('fuxi', cluster, 'files', ...pathOnNode(path).split('/').filter(Boolean));
    if (isOutsidePath(path)) return quotaResource(parseOutsidePath(path).group, cluster);
    if (isOssPath(path)) {
      const { bucket, key } = parseObjectPath(path);
      return keyResource(cluster, bucket, key);
    }
    return pathResource(path, cluster);
  } catch (error) {
    throw refuse('PermissionDenied', `${path} is not a valid path for permissions: ${messageOf(error)}`);
  }
}
