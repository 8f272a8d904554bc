import { parseDatabaseUrl } from '../core/database-url.ts';
import type { Connect } from '../database-contract.ts';
import { exportRows } from '../export-rows.ts';
import { openExportTable } from './export-table.ts';
import { openLink } from './link.ts';
import { beginRead, divisibleBytes, joinRead, type PostgresSnapshot, readPart } from './read.ts';

export const connect: Connect = async (url, { ca }) => {
  const link = await openLink(parseDatabaseUrl('postgres', url), ca);
  return {
    divisibleBytes: (source) => divisibleBytes(link, source),
    begin: (source, cursor) => beginRead(link, source, cursor),
    join: (snapshot) => joinRead(link, snapshot as PostgresSnapshot),
    read: (snapshot, part, workspace, use) => readPart(link, snapshot as PostgresSnapshot, part, workspace, use),
    write: async (target, rows, workspace) => exportRows(await openExportTable(link, target.table), target, rows, workspace),
    close: link.close,
  };
};
