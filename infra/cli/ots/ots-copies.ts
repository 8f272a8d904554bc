import { type Command, Option } from 'commander';
import { hasCode } from '../../../services/base/errors.ts';
import { isOssPath, parseObjectPath } from '../../../services/datasets/core/object-path.ts';
import type { describeExport } from '../../../services/ots/core/copies/export.ts';
import type { describeImport } from '../../../services/ots/core/copies/import.ts';
import type { CopyKind } from '../../../services/ots/core/copies/task.ts';
import { tableArn } from '../../../services/ots/core/describe.ts';
import { withOts } from '../../connect/ots.ts';
import { print, printJson, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { sanitizeText } from '../../terminal/sanitize.ts';
import { printStarted } from '../shared/start-workflow.ts';
import { verb } from '../shared/verb.ts';
import { KEY_OPTION, type KeyOptions, newTable, SORT_OPTION } from './new-table.ts';
import { followOtsWork } from './ots-work.ts';

interface CopyOptions extends VerbOptions {
  wait: boolean;
}

interface ImportOptions extends CopyOptions, Partial<KeyOptions> {
  format?: 'json' | 'csv';
  delimiter?: string;
  columns?: string;
}

type Description = Partial<ReturnType<typeof describeExport> & ReturnType<typeof describeImport>>;

const API_NAMES = {
  export: { start: 'ExportTableToPointInTime', describe: 'DescribeExport', answer: 'ExportDescription', arn: 'ExportArn' },
  import: { start: 'ImportTable', describe: 'DescribeImport', answer: 'ImportTableDescription', arn: 'ImportArn' },
} as const;
const NO_WAIT = ['--no-wait', 'print the id of the workflow, and do not wait for its end'] as const;

/** `feitian ots export` and `import`: copy a table to or from object storage, through DynamoDB's export and import API. */
export function registerExportImport(ots: Command): void {
  verb(
    ots,
    'export <table> <destination>',
    "write a table as it is now to object storage, in DynamoDB's format for exports. The table can be used meanwhile",
    'feitian ots export carts oss://backups/carts',
  )
    .option(...NO_WAIT)
    .answer(async (table: string, destination: string, options: CopyOptions) => {
      const { bucket, key } = parseObjectLocation(destination);
      await copy('export', { TableArn: tableArn(table), S3Bucket: bucket, S3Prefix: key }, options);
    });
  verb(
    ots,
    'import <source> <table>',
    "make a new table from an object, or from all objects below a prefix: an export, lines of DynamoDB's JSON, or CSV, also packed with gzip or zstd. Without --key, the table gets the keys and indexes of the exported one. The exit code is 1 if an item could not be imported",
    'feitian ots import oss://backups/carts carts-copy',
    'feitian ots import oss://uploads/readings.csv readings --key device --sort at:N',
  )
    .option(...KEY_OPTION)
    .option(...SORT_OPTION)
    .addOption(
      new Option(
        '--format <format>',
        'format of the files (default: csv for .csv and .tsv and with the options of CSV, otherwise json)',
      ).choices(['json', 'csv']),
    )
    .option('--delimiter <character>', 'what separates the cells of CSV (default: detected)')
    .option('--columns <a,b,…>', 'the names of the columns of CSV, if the first row does not have them')
    .option(...NO_WAIT)
    .answer((source: string, table: string, options: ImportOptions) => copy('import', importRequest(source, table, options), options));
}

function parseObjectLocation(path: string): { bucket: string; key: string } {
  if (!isOssPath(path)) throw new UsageError(`${path} is not a location in object storage, such as oss://bucket/prefix`);
  return parseObjectPath(path);
}

/** Uses two Feitian extensions. `WholeNames`: the prefix `a` matches `a` and `a/…`, but not `ab`. `LikeExport`: take the export's keys. */
function importRequest(source: string, table: string, { format, delimiter, columns, key, sort }: ImportOptions): object {
  if (sort && !key) throw new UsageError('--sort needs --key');
  const location = parseObjectLocation(source);
  const hasCsvOptions = delimiter !== undefined || columns !== undefined;
  const isCsv = format ? format === 'csv' : hasCsvOptions || /\.[ct]sv(\.(gz|zst|bz2))?$/i.test(source);
  const Csv = { Delimiter: delimiter === '\\t' ? '\t' : delimiter, HeaderList: columns?.split(',').map((name) => name.trim()) };
  return {
    S3BucketSource: { S3Bucket: location.bucket, S3KeyPrefix: location.key, WholeNames: true },
    InputFormat: isCsv ? 'CSV' : 'DYNAMODB_JSON',
    InputFormatOptions: hasCsvOptions ? { Csv } : undefined,
    TableCreationParameters: key ? newTable(table, { key, sort }) : { TableName: table, LikeExport: true },
  };
}

/** Starts an export or import and follows it. With `--json`, prints its description even if it fails. */
async function copy(kind: CopyKind, request: object, options: CopyOptions): Promise<void> {
  const { start, describe, answer, arn } = API_NAMES[kind];
  const call = (action: string, fields: object): Promise<Description> =>
    withOts(options.dir, async (ots) => (await ots.call<Record<string, Description>>(action, fields))[answer]!);
  const initial = await call(start, request).catch((error) => {
    throw hasCode(error, 'ValidationException') ? new UsageError(error.reason) : error;
  });
  const printDescription = async (more: object): Promise<void> =>
    printJson({ ...more, ...(await call(describe, { [arn]: initial[arn] })) });
  const { progress, ...started } = await followOtsWork(kind, initial[arn]!.split('/').at(-1)!, options).catch(async (error) => {
    if (options.json) await printDescription({});
    throw error;
  });
  if (options.json) await printDescription(started);
  else if (progress) print(sanitizeText(progress.message));
  else printStarted(started, options);
}
