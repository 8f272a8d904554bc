/** Writes or checks the tables of one transaction. */
import type { DatabaseSession, ExportedRows } from '../../connections/database-contract.ts';
import type { ExportProgram } from '../connections-contract.ts';
import type { ProgramOutcome } from '../runner/runner-services.ts';
import { rowsToExport } from './export-rows.ts';
import type { ConnectionAttempt } from './prepare-connection.ts';

export async function exportTables(
  session: DatabaseSession,
  { targets = [], isDryRun }: ExportProgram,
  attempt: ConnectionAttempt,
): Promise<ProgramOutcome> {
  const tables: ExportedRows[] = [];
  for (const [i, target] of targets.entries()) tables.push({ target, rows: await rowsToExport(attempt, i) });
  if (isDryRun) {
    const reasons = await session.checkAll(tables, attempt.workspace);
    return { report: { exports: reasons.map((whyIncomplete) => ({ whyIncomplete })), databaseId: session.databaseId } };
  }
  const exports = await session.writeAll(tables, attempt.workspace);
  return { recordsOut: exports[0]!.rows, report: { exports } };
}
