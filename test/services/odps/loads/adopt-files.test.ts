import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { openDatabase } from '../../../../services/datasets/client.ts';
import { declareColumns, writeTable } from '../../../../services/fuxi/functions/write-table.ts';
import { writeFiles } from '../../../../services/odps/engine/write-files.ts';
import { describeFile } from '../../../../services/odps/loads/adopt-files.ts';

const directory = await mkdtemp(join(tmpdir(), 'feitian-test-'));
const { connection, close } = await openDatabase({ threads: 1, memoryMiB: 256, directories: [directory], spillDirectory: '' });
afterAll(() => rm(directory, { recursive: true }).finally(close));

test.each([
  ['BIGINT', '9, 10, -9223372036854775808, null'],
  ['UBIGINT', '1, 18446744073709551615'],
  ['UINTEGER', '1, 4294967295'],
  ['TINYINT', '-128, 5'],
  ['DOUBLE', '0.1, 1e300, -1e-300'],
  ['DOUBLE', "'1', 'nan', '2'"],
  ['DOUBLE', "'-inf', '3', 'inf'"],
  ['FLOAT', '0.1, 16777217'],
  ['DECIMAL(9,2)', '-1.25, 100'],
  ['DECIMAL(38,0)', "'-99999999999999999999999999999999999999', '7'"],
  ['VARCHAR', "'', 'NULL', '飞天', 'é', null"],
  ['VARCHAR', "'a\\x41', 'b''c'"],
  ['VARCHAR', "'a', repeat('飞', 500)"],
  ['VARCHAR', "'a' || chr(0), 'b'"],
  ['VARCHAR', 'null'],
  ['BOOLEAN', 'true, false'],
  ['DATE', "'0001-01-01', '2026-01-31', '12026-01-31'"],
  ['TIME', "'00:00:00.000001', '23:59:59'"],
  ['TIMESTAMP', "'1969-12-31 23:59:59.999999', '2026-01-31'"],
  ['TIMESTAMP_NS', "'1969-12-31 23:59:59.999999999', '2026-01-31 00:00:00.000000001'"],
  ['TIMESTAMP WITH TIME ZONE', "'2026-01-31 23:00:00.5-05', '1900-01-01 00:00:00+00'"],
  ['UUID', "'00000000-0000-0000-0000-000000000001', 'ffffffff-0000-0000-0000-000000000000'"],
])("the footer of a task's file gives the statistics that writing a table's file does: %s of %s", async (type, values) => {
  // Some row groups have one value, and some two.
  const rows = `(select ([${values}]::${type}[])[1 + range // 3000] as v from range(3000 * len([${values}])))`;
  const [path, columns] = [join(directory, 'task.parquet'), [{ id: 1, name: 'v', type }]];
  await writeTable(connection, rows, { columns: await declareColumns(connection, rows), rowBytes: 1e6 }, path);
  const [written] = await writeFiles(connection, `from ${rows}`, { columns, partitionedBy: [] }, directory);
  expect(await describeFile(connection, path, columns)).toEqual({
    rows: written!.rows,
    ranges: values.includes('inf') ? { 1: { nulls: 0 } } : written!.ranges,
  });
  expect(await describeFile(connection, path, [{ id: 2, name: 'v', type }])).toBeUndefined();
});
