/** The table of all calls of DynamoDB's protocol, and the dispatcher that both HTTP and Kuafu requests go through. */
import { isDatabaseUnavailable } from '../../base/database.ts';
import { messageOf } from '../../base/errors.ts';
import { OtsError } from '../contract.ts';
import { malformed } from '../core/errors.ts';
import { Fields } from '../core/fields.ts';
import { UnknownOutcome } from '../store/write.ts';
import { batchGetItem, batchWriteItem } from './batches.ts';
import type { Call, Operation } from './call.ts';
import { EXPORT_CALLS } from './exports.ts';
import { getItem } from './get-item.ts';
import { IMPORT_CALLS } from './imports.ts';
import { query, scan } from './pages.ts';
import { RESTORE_CALLS } from './restores.ts';
import { describeStream, getRecords, getShardIterator, listStreams } from './streams.ts';
import { createTable, deleteTable, describeTable, listTables, updateTable } from './tables.ts';
import { listTagsOfResource, tagResource, untagResource } from './tags.ts';
import { describeTimeToLive, updateTimeToLive } from './time-to-live.ts';
import { transactGetItems, transactWriteItems } from './transactions.ts';
import { writeItem } from './write-item.ts';

export const CALLS: ReadonlyMap<string, Operation> = new Map(
  Object.entries({
    GetItem: getItem,
    PutItem: writeItem('Put'),
    UpdateItem: writeItem('Update'),
    DeleteItem: writeItem('Delete'),
    Query: query,
    Scan: scan,
    BatchGetItem: batchGetItem,
    BatchWriteItem: batchWriteItem,
    TransactGetItems: transactGetItems,
    TransactWriteItems: transactWriteItems,
    CreateTable: createTable,
    DescribeTable: describeTable,
    ListTables: listTables,
    UpdateTable: updateTable,
    DeleteTable: deleteTable,
    UpdateTimeToLive: updateTimeToLive,
    DescribeTimeToLive: describeTimeToLive,
    TagResource: tagResource,
    UntagResource: untagResource,
    ListTagsOfResource: listTagsOfResource,
    ListStreams: listStreams,
    DescribeStream: describeStream,
    GetShardIterator: getShardIterator,
    GetRecords: getRecords,
    ...EXPORT_CALLS,
    ...IMPORT_CALLS,
    ...RESTORE_CALLS,
  }),
);

const UNSUPPORTED_CALLS: readonly (readonly [RegExp, string])[] = [
  [/Execute/, 'Feitian has no PartiQL. Use the calls on items, or SQL: select … from ots.TABLE'],
  [/Global|Replica/, 'Feitian has no global tables'],
  [/Backup/, 'Feitian has no backups of single tables. Use an export, or restore a table to a point in time'],
];

/** Dispatches one call. Request and response are JSON. Errors: only OtsError. */
export async function answerCall(call: Call, request: string): Promise<string> {
  const { action, log } = call;
  const operation = CALLS.get(action);
  if (!operation)
    throw new OtsError(
      'UnknownOperationException',
      UNSUPPORTED_CALLS.find(([pattern]) => pattern.test(action))?.[1] ?? `Feitian does not know the call ${action}`,
    );
  try {
    return JSON.stringify(await operation(call, new Fields(parseJson(request))));
  } catch (error) {
    throw toOtsError(error, { action, log });
  }
}

export function toOtsError(error: unknown, { action, log }: Pick<Call, 'action' | 'log'>): OtsError {
  if (error instanceof OtsError) return error;
  if (error instanceof UnknownOutcome) return new OtsError('InternalServerError', error.message, { cause: error });
  if (isDatabaseUnavailable(error))
    return new OtsError('ServiceUnavailable', 'The database of the tables does not answer. Try again.', { cause: error });
  // Log only the cause, because a query error itself quotes its parameters, which are users' items.
  log.error({ action, error: messageOf((error as Error).cause ?? error) }, 'ots.request.failed');
  return new OtsError('InternalServerError', 'The request failed. The log of the role ots has the cause.', { cause: error });
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw malformed('The request is not JSON');
  }
}
