/** Helpers shared by the calls that export and import tables. Each such *copy* is a task: a row in Postgres that a workflow then carries out. */
import { hash, randomUUID } from 'node:crypto';
import { hasCode } from '../../base/errors.ts';
import { keyResource } from '../../oss/files-contract.ts';
import { OtsError } from '../contract.ts';
import { type CopyKind, type CopyState, parseCopyArn } from '../core/copies/task.ts';
import { invalid } from '../core/errors.ts';
import type { Fields } from '../core/fields.ts';
import { tableNameOfArn } from '../core/requests/common.ts';
import { findTask, listTasks, type Task } from '../store/tasks.ts';
import { type Call, may, type Right, recorded, requireRight } from './call.ts';

const NAMES = { export: 'Export', import: 'Import' } as const;
const CLIENT_TOKEN_KEPT_MS = 8 * 3_600_000;
const PAGE_MAX = 25;
/** Rights to view a task. `write` is not enough, because the errors of a failed import quote parts of its items. */
const VIEW_RIGHTS: readonly Right[] = ['read', 'admin'];

/** Requires a right on the object `key` and everything below it. */
export function requireObjectRight({ caller, cluster, action }: Call, right: 'read' | 'write', bucket: string, key: string): void {
  const resource = keyResource(cluster, bucket, key);
  if (recorded({ caller, action }, resource, caller.may(right, resource))) return;
  throw new OtsError(
    'AccessDeniedException',
    `User: ${caller.name} is not authorized to perform: dynamodb:${action} on resource: arn:aws:s3:::${bucket}/${key}; it needs the right ${resource}:${right}`,
  );
}

/** A `catch` handler that translates object storage errors to OtsErrors. */
export const translateStorageError =
  (bucket: string) =>
  (cause: unknown): never => {
    if (hasCode(cause, 'NoSuchBucket')) throw invalid(`There is no bucket ${bucket}`);
    if (hasCode(cause, 'Unavailable', 'DeadlineExceeded', 'Overloaded'))
      throw new OtsError('ServiceUnavailable', 'Object storage does not answer. Try again.', { cause });
    throw cause;
  };

/** Starts a task at most once per caller and `ClientToken`, from which the task's id is derived. `insert` creates the task's row. */
export async function startOnce<State extends CopyState>(
  call: Call,
  kind: CopyKind,
  { fields, request }: { fields: Fields; request: object },
  insert: (id: string, initialState: Omit<CopyState, 'table'>) => Promise<unknown>,
): Promise<Task<State>> {
  const { caller, store } = call;
  const token = fields.text('ClientToken', { min: 1, max: 1_000 });
  fields.throwIfInvalid();
  const fingerprint = hash('sha256', JSON.stringify(request));
  for (let generation = 0; ; generation++) {
    const id = hash('sha256', JSON.stringify([kind, caller.accessKeyId ?? caller.name, token ?? randomUUID(), generation])).slice(0, 20);
    let task = await findTask<State>(store.db, kind, id);
    if (task && call.nowMs() - task.createdAt.getTime() > CLIENT_TOKEN_KEPT_MS) continue;
    if (!task) {
      await insert(id, { token, fingerprint, items: 0, bytes: 0 });
      task = (await findTask<State>(store.db, kind, id))!;
      call.log.info({ task: id, table: task.state.table.name, by: caller.name }, `ots.${kind}_requested`);
    }
    if (task.state.fingerprint !== fingerprint)
      throw new OtsError(`${NAMES[kind]}ConflictException`, `This ClientToken was used for an ${kind} with other parameters`);
    call.wakeWork();
    return task;
  }
}

/** Finds the task named in `DescribeExport` or `DescribeImport`. */
export async function findCopy<State extends CopyState>(call: Call, kind: CopyKind, fields: Fields): Promise<Task<State>> {
  const field = `${NAMES[kind]}Arn`;
  const arn = fields.require(field).text(field);
  fields.throwIfInvalid();
  const named = parseCopyArn(kind, arn!);
  if (!named) throw invalid(`Invalid ${NAMES[kind]} ARN`);
  requireRight(call, VIEW_RIGHTS, named.tableName);
  const task = await findTask<State>(call.store.db, kind, named.id);
  if (task?.state.table.name !== named.tableName) throw new OtsError(`${NAMES[kind]}NotFoundException`, `There is no ${kind} ${arn}`);
  return task;
}

/** A page for `ListExports` or `ListImports`: the tasks that the caller may see, newest first. */
export async function listCopies<State extends CopyState>(
  call: Call,
  kind: CopyKind,
  fields: Fields,
  sizeField: string,
): Promise<{ page: Task<State>[]; NextToken: string | undefined }> {
  const [size = PAGE_MAX, after] = [fields.integer(sizeField, { min: 1, max: PAGE_MAX }), fields.text('NextToken')];
  fields.throwIfInvalid();
  const only = fields.has('TableArn') ? tableNameOfArn(fields, 'TableArn') : undefined;
  if (only !== undefined) requireRight(call, VIEW_RIGHTS, only);
  const isShown = ({ state: { table } }: Task<State>): boolean => (only ?? table.name) === table.name && may(call, VIEW_RIGHTS, table.name);
  const all = (await listTasks<State>(call.store.db, kind)).filter(isShown);
  const start = all.findIndex(({ id }) => id === after) + 1;
  if (after !== undefined && start === 0) throw invalid('Invalid NextToken');
  const page = all.slice(start, start + size);
  return { page, NextToken: start + size < all.length ? page.at(-1)!.id : undefined };
}
