/**
 * The API calls that export tables to OSS. They only store an export task and take a Postgres snapshot for it; a workflow runs work/export.ts.
 * `startOnce` starts at most one task per caller and `ClientToken`. A *copy* is an export or import task.
 */
import { OtsError } from '../contract.ts';
import { asDirectory, describeExport, type ExportState, summarizeExport } from '../core/copies/export.ts';
import { exportedTable } from '../core/copies/exported-table.ts';
import { parseExport } from '../core/copies/requests.ts';
import { ossClientOf } from '../objects.ts';
import { insertTask } from '../store/tasks.ts';
import { holdExportSnapshot } from '../work/export-snapshot.ts';
import { type Operation, requireRight } from './call.ts';
import { findCopy, listCopies, requireObjectRight, startOnce, translateStorageError } from './copies.ts';

/** An `ExportTime` within this much of the server's clock counts as the current time. */
const NOW_TOLERANCE_MS = 5_000;

const exportTable: Operation = async (call, fields) => {
  const request = parseExport(fields);
  const { tableName, bucket, prefix, atMs } = request;
  requireRight(call, ['read'], tableName);
  requireObjectRight(call, 'write', bucket, asDirectory(prefix));
  const task = await startOnce<ExportState>(call, 'export', { fields, request }, async (id, initialState) => {
    if (atMs !== undefined && Math.abs(atMs - call.nowMs()) > NOW_TOLERANCE_MS)
      throw new OtsError(
        'InvalidExportTimeException',
        'Feitian exports a table only as it is now. For an earlier time, restore the table to that time and export the copy',
      );
    const found = await call.store.findTable(tableName);
    if (!found || found.isCreating)
      throw new OtsError('TableNotFoundException', `${found ? 'Table is being created' : 'Table not found'}: ${tableName}`);
    await ossClientOf(call)
      .list({ bucket, prefix: `${asDirectory(prefix)}AWSDynamoDB/${id}/` })
      .catch(translateStorageError(bucket));
    const table = { id: found.id, name: found.name, uuid: found.uuid };
    const definition = exportedTable(found);
    const insert = (more: Partial<ExportState>): Promise<boolean> =>
      insertTask(call.store.db, id, 'export', {
        ...initialState,
        table,
        definition,
        bucket,
        prefix,
        files: [],
        ...more,
      } satisfies ExportState);
    if (await holdExportSnapshot(call, id, table, (snapshot) => insert({ snapshot }))) return;
    if (atMs !== undefined) throw new OtsError('LimitExceededException', 'Too many exports are running to begin one at this ExportTime');
    await insert({});
  });
  return { ExportDescription: describeExport(task) };
};

export const EXPORT_CALLS: Readonly<Record<string, Operation>> = {
  ExportTableToPointInTime: exportTable,
  DescribeExport: async (call, fields) => ({ ExportDescription: describeExport(await findCopy(call, 'export', fields)) }),
  async ListExports(call, fields) {
    const { page, NextToken } = await listCopies<ExportState>(call, 'export', fields, 'MaxResults');
    return { ExportSummaries: page.map(summarizeExport), NextToken };
  },
};
