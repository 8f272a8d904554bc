import { widthOf } from '../../../services/base/columns.ts';
import { FeitianError } from '../../../services/base/errors.ts';
import type { ServiceClient } from '../../../services/kuafu/contract.ts';
import { type odpsService, SqlError } from '../../../services/odps/contract.ts';
import { EditedSql } from '../../../services/odps/core/edited-sql.ts';
import { writeOut } from '../../terminal/stdio.ts';
import { quantity } from '../../terminal/units.ts';
import type { LocalFiles } from './local-files.ts';
import { type SqlFormat, type SqlOutput, sqlOutput } from './output.ts';
import { createStagesDisplay, type StagesDisplay } from './stages-display.ts';

export type Odps = ServiceClient<typeof odpsService>;

export interface SqlSession {
  odps: Odps;
  files: LocalFiles;
  format: SqlFormat;
  /** Whether to explain statements instead of running them. */
  isExplained?: boolean;
  quotaGroup?: string;
}

/** The prefix for `--explain`. It has an option list, so that a statement starting with `analyze` cannot make the query run. */
const EXPLAIN = { start: 0, end: 0, text: 'explain (analyze false) ' };

/** Runs one statement for `feitian sql`. `files.lend` uploads the local files that it names. @returns the row count; undefined if stdout closed */
export async function runStatement(
  { odps, files, format, isExplained, quotaGroup }: SqlSession,
  sql: string,
  signal: AbortSignal,
): Promise<number | undefined> {
  const edited = new EditedSql(sql, 0, sql.length, [...(isExplained ? [EXPLAIN] : []), ...(await files.lend(sql))]);
  let output: SqlOutput | undefined;
  let display: StagesDisplay | undefined;
  try {
    const call = odps.query({ sql: edited.sql, ...(quotaGroup === undefined ? {} : { quotaGroup }) }, { signal });
    for await (const { body } of call) {
      if (body.stages) {
        display ??= createStagesDisplay();
        display.show(body.stages);
        continue;
      }
      display?.stop();
      display = undefined;
      if (body.columns && body.columns.length > 0) output = sqlOutput(format, body.columns);
      for (const row of body.rows) if (output && !(await output.add(row))) return undefined;
    }
    const { command, rows, notes } = await call.reply;
    for (const note of notes) process.stderr.write(`feitian: ${files.withLocalPaths(note)}\n`);
    const isPrinted = output
      ? await output.end()
      : format !== 'table' || (await writeOut(`${command}${rows > 0 ? `: ${quantity(rows, 'row')}` : ''}\n`));
    return isPrinted ? rows : undefined;
  } catch (error) {
    if (!(error instanceof SqlError)) throw error;
    throw new FeitianError(error.code, files.withLocalPaths(describeSqlError(sql, edited.relocated(error))), { cause: error });
  } finally {
    display?.stop();
  }
}

/** Formats an SQL error with the offending line and a caret under the error's position. */
export function describeSqlError(sql: string, { reason, details }: SqlError): string {
  const { position, hint } = details as { position?: number; hint?: string };
  const lines = [reason];
  if (position !== undefined) {
    const before = [...sql]
      .slice(0, position - 1)
      .join('')
      .split('\n');
    const column = before.at(-1)!;
    // Pad to the display width of the text above, which can contain tabs and wide characters.
    const padding = column.replace(/[^\t]/gu, (character) => ' '.repeat(widthOf(character)));
    lines.push(`  ${sql.split('\n')[before.length - 1]}`, `  ${padding}^`);
  }
  return [...lines, ...(hint === undefined ? [] : [hint])].join('\n');
}
