/** `copy … to` writes the rows of a query to a file, and `copy … from` adds those of a file to a table. */

import { join } from 'node:path';
import { quoted, quotedName, writableRows } from '../../../datasets/client.ts';
import { SqlError } from '../../contract.ts';
import type { ChangeOf } from '../../core/change.ts';
import { ComposedSql } from '../../core/composed-sql.ts';
import type { FileOptions } from '../../core/read-file-options.ts';
import { findColumn } from '../../core/table-columns.ts';
import { targetColumns } from '../../core/target-columns.ts';
import type { OpenQuery } from '../open-query.ts';
import { notesOf, RESULT_TABLE } from '../run-query.ts';
import { type ChangeContext, findWritableTable, type PreparedChange } from './context.ts';
import { openCopyTarget } from './copy-target.ts';
import { insertRows } from './insert.ts';

type CopyTo = ChangeOf<'copy to'>;

export async function prepareCopyTo(context: ChangeContext, change: CopyTo): Promise<PreparedChange> {
  const target = await openCopyTarget(context.services, context.user, change);
  const { first, run, close } = await context.prepareQuery(queryOf(context.sql, change));
  return {
    parameters: first.parameters,
    close,
    async run(values, signal) {
      const query = await run(values, signal);
      try {
        const { local, rows } = await writeLocal(query, change);
        await target.write(local, signal);
        return { command: 'COPY', changed: rows, notes: notesOf(query) };
      } finally {
        await context.close(query);
      }
    },
  };
}

function queryOf(sql: string, change: CopyTo): ComposedSql {
  const query = new ComposedSql(sql);
  if ('query' in change) return query.add(change.query);
  return query.add(`select ${change.columns?.map(quotedName).join(', ') ?? '*'} from ${quotedName(change.table)}`);
}

const COMPRESSIONS = { gz: 'gzip', zst: 'zstd' } as const;

async function writeLocal(
  { connection, directory }: OpenQuery,
  { path, format, options }: CopyTo,
): Promise<{ local: string; rows: number }> {
  const local = join(directory, 'copy');
  const [, extension] = /\.(gz|zst)$/i.exec(path) ?? [];
  const compressed =
    extension && format !== 'parquet' ? { compression: COMPRESSIONS[extension.toLowerCase() as keyof typeof COMPRESSIONS] } : {};
  const all = Object.entries({ ...compressed, ...Object.fromEntries(options) }).map(([name, value]) => `, ${name} ${quoted(value)}`);
  const rows = await writableRows(connection, RESULT_TABLE, format);
  const copied = await connection.runAndReadAll(`copy (from ${rows}) to ${quoted(local)} (format ${format}${all.join('')})`);
  return { local, rows: Number(copied.getRows()[0]![0]) };
}

/**
 * Prepares `copy … from`. Columns are matched by name, or by position if the file has no header. Inferred types could alter values, so the file is
 * opened twice: first to see its columns, then with types that keep the values exact. That matters for locale-formatted numbers: a file's column with
 * such numbers has their format in `written`, or, if it was inferred as text, in `alsoWritten`, with their numeric type in `also`.
 */
export async function prepareCopyFrom(context: ChangeContext, change: ChangeOf<'copy from'>): Promise<PreparedChange> {
  const { table, columns } = change;
  const { path, ...reading } = change.files;
  const stored = await findWritableTable(context, table);
  const read = (options: FileOptions | undefined) =>
    context.prepareQuery(new ComposedSql(context.sql).add(`from ${quotedName(path)}`), {
      files: { ...reading, ...(options && { options }), named: stored.columns.map(({ name }) => name.toLowerCase()) },
    });
  const probe = await read(reading.options);
  probe.close();
  const [file] = probe.first.tables;
  const names = probe.first.columns.map(({ name }) => name);
  if (!file?.source.reading.columns.length)
    return { parameters: [], run: async () => ({ command: 'COPY', changed: 0, notes: notesOf(probe.first) }), close: () => {} };
  const isNamed = names.some((name) => findColumn(stored.columns, name));
  if (!columns && !isNamed && !names.every((name) => /^column\d+$/.test(name)))
    throw new SqlError('InvalidSql', `${path} has none of the columns of ${table}, but ${names.join(', ')}`, {
      details: { hint: `Say which column gets what: copy ${table} (…) from …` },
    });
  const insert = { table, overwrites: false, isByName: !columns && isNamed, ...(columns && { columns }) };
  const exactTypes = targetColumns(stored, insert, names).flatMap(({ type }, i) => {
    // Text columns get the raw text, even if it looks numeric.
    if (type === 'VARCHAR') return [[names[i]!, 'text']];
    const { written, alsoWritten, also, type: found } = file.columns[i]!;
    if (alsoWritten && type === 'DOUBLE') return [[names[i]!, 'double']];
    if (alsoWritten) return [[names[i]!, type === 'FLOAT' || also!.startsWith('DECIMAL(38') ? also! : 'decimal(38,18)']];
    return written && found === 'DOUBLE' && type !== 'DOUBLE' ? [[names[i]!, 'decimal(38,18)']] : [];
  });
  const types = { ...Object.fromEntries(exactTypes), ...reading.options?.types };
  const rowsQuery = await read(file.source.format === 'csv' ? { ...reading.options, types } : reading.options);
  const prepared = await insertRows(context, insert, rowsQuery);
  return { ...prepared, run: async (values, signal) => ({ ...(await prepared.run(values, signal)), command: 'COPY' }) };
}
