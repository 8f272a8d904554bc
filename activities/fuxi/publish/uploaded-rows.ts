/** What a load does in addition if its task has passed on an uploaded table (services/fuxi/core/document/uploaded-table.ts). */

import type { TableDestination, TableRows } from '../../../services/fuxi/tables-contract.ts';
import { findColumn } from '../../../services/odps/core/table-columns.ts';
import { heartbeat } from '../../heartbeats.ts';
import { refuse } from '../failures.ts';
import { findInput } from '../inputs/find-input.ts';
import { tableInputOf } from '../inputs/find-tables.ts';
import type { FuxiServices } from '../services.ts';
import { asLoadFailure } from './load-table.ts';

interface UploadedLoad {
  task: string;
  upload: string;
  destination: TableDestination;
}

const NESTED_TYPE = /^(STRUCT|MAP)\(|\]$/;
const ZONE = /WITH TIME ZONE/g;
const LOCAL_TIME = /\b(DATE|TIME(STAMP)?(_[MN]?S)?)\b(?! WITH| ZONE)/;

/** @returns the rows to load. Failures: InvalidJob, InputNotFound, StorageFailed. */
export async function checkUploadedRows(services: FuxiServices, load: UploadedLoad, rows: TableRows): Promise<TableRows> {
  try {
    await assertKeepsZones(services, load.destination, rows);
    return await withJsonForms(services, load, rows);
  } catch (error) {
    throw asLoadFailure(error, `loading ${load.destination.table}`);
  }
}

const countZones = (type: string): number => type.match(ZONE)?.length ?? 0;

/** SQL's cast would give the time in UTC, which is seldom what a column of local times means. */
async function assertKeepsZones({ sqlTables }: FuxiServices, destination: TableDestination, { columns }: TableRows): Promise<void> {
  const zoned = columns.filter(({ type, hasOnlyNulls }) => countZones(type) > 0 && !hasOnlyNulls);
  if (zoned.length === 0) return;
  const stored = await sqlTables.columnsAfter(destination, columns);
  for (const { name, type } of zoned) {
    const target = findColumn(stored, name)?.type ?? type;
    if (countZones(target) < countZones(type) && LOCAL_TIME.test(target))
      throw refuse(
        'InvalidJob',
        `the column ${name} has a time zone, but is ${target} in the table ${destination.table}; convert its values to local times`,
      );
  }
}

/** The task's structs no longer show which keys each object had. With the upload's forms, a JSON column gets the same documents as from a function. */
async function withJsonForms(services: FuxiServices, { task, upload }: UploadedLoad, rows: TableRows): Promise<TableRows> {
  if (!rows.columns.some(({ type }) => NESTED_TYPE.test(type))) return rows;
  const files = await findInput(services, task, [{ filePattern: upload }], { withHidden: true, withNodes: false });
  const uploaded = await services.sql.readTaskTable(tableInputOf(files, 'parquet'), () => heartbeat());
  const columns = rows.columns.map((column) => {
    const asJson = uploaded.columns.find(({ name, type }) => name === column.name && type === column.type)?.asJson;
    return asJson ? { ...column, asJson } : column;
  });
  return { ...rows, columns };
}
