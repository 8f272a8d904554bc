/** `feitian sql-request`: runs one statement for the Python package (infra/python). The request comes as JSON on standard input. */
import { open } from 'node:fs/promises';
import { resolve } from 'node:path';
import { Command } from 'commander';
import { z } from 'zod';
import { FeitianError } from '../../../services/base/errors.ts';
import { PYTHON_CONVERSION } from '../../../services/fuxi/functions/python-conversion.ts';
import { ODPS_SERVICE, odpsService, type QueryColumn, SqlError } from '../../../services/odps/contract.ts';
import { EditedSql } from '../../../services/odps/core/edited-sql.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { say, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { readTextInput } from '../../terminal/read-input.ts';
import { verb } from '../shared/verb.ts';
import { LocalFiles } from './local-files.ts';
import { namedValueEdits } from './named-values.ts';
import { describeSqlError } from './print-answer.ts';
import { splitSql } from './split-sql.ts';

const requestSchema = z.object({
  sql: z.string(),
  /** A constant of SQL for each `$name`. */
  values: z.record(z.string(), z.string()),
  /** The local file that gets the rows. */
  result: z.string(),
});

export function register(program: Command): void {
  const command = verb(new Command().copyInheritedSettings(program), 'sql-request', 'run a statement for the Python package');
  command.answer(async ({ dir }: VerbOptions) => {
    const request = requestSchema.parse(JSON.parse(await readTextInput('-')));
    return { dir: resolve(dir), conversion: PYTHON_CONVERSION, ...(await answer(dir, request)) };
  });
  program.addCommand(command, { hidden: true });
}

function answer(dir: string, request: z.output<typeof requestSchema>): Promise<{ cluster: string; columns: QueryColumn[] }> {
  const { statements, rest } = splitSql(request.sql);
  const [sql, another] = rest === '' ? statements : [...statements, rest];
  if (sql === undefined || another !== undefined) throw new UsageError('give exactly one statement');
  const named = namedValueEdits(sql, request.values);
  return withClusterConnection(dir, async ({ kuafu, cluster }) => {
    const odps = kuafu.service(odpsService, `nuwa://${cluster.name}/${ODPS_SERVICE}/`);
    const [files, result] = [new LocalFiles(odps, () => {}), await open(request.result, 'w')];
    try {
      const edited = new EditedSql(sql, 0, sql.length, [...named, ...(await files.lend(sql))]);
      const call = odps.query({ sql: edited.sql, asParquet: true });
      let columns: QueryColumn[] = [];
      try {
        for await (const { body, attachment } of call) {
          if (body.rows.length > 0) throw new Error('the cluster has a version without Parquet results; finish its upgrade first');
          columns = body.columns ?? columns;
          await result.appendFile(attachment);
        }
        const { notes } = await call.reply;
        for (const note of notes) say(`feitian: ${files.withLocalPaths(note)}`);
        return { cluster: cluster.name, columns };
      } catch (error) {
        if (!(error instanceof SqlError)) throw error;
        throw new FeitianError(error.code, files.withLocalPaths(describeSqlError(sql, edited.relocated(error))), { cause: error });
      }
    } finally {
      files.end();
      await result.close();
    }
  });
}
