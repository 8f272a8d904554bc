import { type Command, Option } from 'commander';
import { ODPS_SERVICE, odpsService } from '../../../services/odps/contract.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { action, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { readTextInput } from '../../terminal/read-input.ts';
import { verb } from '../shared/verb.ts';
import { LocalFiles } from './local-files.ts';
import type { SqlFormat } from './output.ts';
import { runStatement, type SqlSession } from './print-answer.ts';
import { splitSql } from './split-sql.ts';

interface SqlOptions extends VerbOptions {
  execute?: string;
  file?: string;
  csv?: boolean;
  explain?: boolean;
  quotaGroup?: string;
}

/** `feitian sql`: queries over the files of the cluster. */
export function register(program: Command): void {
  verb(
    program,
    'sql',
    'ask questions in SQL about files, objects and tables',
    'feitian sql',
    `feitian sql -e "select count(*) from 'pangu://local/sales.csv'"`,
    `feitian sql --csv -e "from 'oss://photos/2026/*.parquet'" > photos.csv`,
    'feitian sql -f report.sql',
  )
    .option('-e, --execute <sql>', 'run these statements')
    .addOption(new Option('-f, --file <file>', 'run the statements in a file; - reads standard input').conflicts('execute'))
    .option('--explain', 'show what each query would read and how it would run; nothing runs')
    .option('--quota-group <name>', 'run the queries in this quota group')
    .addOption(new Option('--csv', 'print the result as CSV').conflicts('json'))
    .action(action(run));
}

async function run({ dir, execute, file, csv, json, explain, quotaGroup }: SqlOptions): Promise<void> {
  const format: SqlFormat = json ? 'json' : csv ? 'csv' : 'table';
  // Open the interactive shell only on a terminal. Piped input is run as statements.
  const text = execute ?? (file !== undefined || !process.stdin.isTTY ? await readTextInput(file ?? '-') : undefined);
  const { statements, rest } = splitSql(text ?? '');
  const all = rest === '' ? statements : [...statements, rest];
  if (text !== undefined && all.length === 0) throw new UsageError('there is no statement');
  await withClusterConnection(dir, async (connection) => {
    const odps = connection.kuafu.service(odpsService, `nuwa://${connection.cluster.name}/${ODPS_SERVICE}/`);
    const files = new LocalFiles(odps, (text) => process.stderr.write(`feitian: ${text}\n`));
    const session: SqlSession = { odps, files, format, isExplained: explain === true, ...(quotaGroup === undefined ? {} : { quotaGroup }) };
    try {
      if (text === undefined) return await (await import('./open-shell.ts')).openShell(connection, session);
      await untilInterrupted(async (signal) => {
        for (const sql of all) if ((await runStatement(session, sql, signal)) === undefined) return;
      });
    } finally {
      files.end();
    }
  });
}
