/** The schemas of a task's short forms (`input`, `output`, `checks`, `forEach`) and of what it gives to its program (`env`, `secrets`, `files`). */

import { z } from 'zod';
import { TABLE_FORMATS, tableOptionsSchema } from '../../../datasets/contract.ts';
import { isOutsidePath } from '../../../datasets/core/outside-path.ts';
import { webAdvice } from '../../../datasets/core/web-path.ts';
import { connectionName } from '../../connections-contract.ts';
import { type JsonValue, secretReference } from '../../contract.ts';
import { isJson } from './for-each.ts';
import { optional } from './optional.ts';
import { timeSchema } from './run-fields.ts';

export const mustBeOneOf = (names: readonly string[]): string => `must be "${names.slice(0, -1).join('", "')}" or "${names.at(-1)}"`;
export const tableFormatSchema = z.enum(TABLE_FORMATS, { error: mustBeOneOf(TABLE_FORMATS) });

/** A path in this cluster's Pangu, or a URL of Pangu, OSS or a shared directory. */
export const ANY_PATH = /^(\/|pangu:\/\/[^/]+\/|file:\/\/\/.|oss:\/\/[^/]+\/)/;
/** Whether `files` names stored files, and not those of an earlier task. */
export const isStored = (files: string): boolean => ANY_PATH.test(files) || isOutsidePath(files);
const pathSchema = z
  .string()
  .regex(ANY_PATH, { error: ({ input }) => webAdvice(input) ?? 'must be a path such as /sales/*.csv or oss://bucket/sales' });
/** The name of a schema or a table: words, with spaces between them. */
const NAME_PART = String.raw`[^\s./\\"]+( +[^\s./\\"]+)*`;
const sqlTableSchema = z
  .string()
  .regex(new RegExp(`^(${NAME_PART}\\.)?${NAME_PART}$`), 'must be the name of a SQL table, such as "totals" or "sales.totals"');
export const schemaNameSchema = z.string().regex(/^[^\s./\\"*]+$/, 'must be the name of a schema, such as "shop"');
const columnsSchema = z.array(z.string().min(1)).min(1);
const querySchema = z.string().regex(/\S/, 'must be a query');
const partitionSchema = z.record(z.string().min(1), z.union([z.string(), z.int()], { error: 'must be text or a whole number' }));
const atSchema = z.union([z.string().min(1), z.array(z.string().min(1)).min(1)], {
  error: 'must be a path in the project, or a list of paths',
});

const patternsSchema = z.union([z.string(), z.array(z.string())], { error: 'must be a name or a pattern, or a list of them' });

const hasOneOf =
  (...names: string[]) =>
  (fields: object): boolean =>
    names.filter((name) => name in fields).length === 1;

const ONE_LOCATION = 'must have either a "path" or a "table", or "files"';

/** The path or table of a connection follows the rules of its server. */
function checkLocation(fields: Record<string, unknown>, context: z.RefinementCtx): void {
  const refuse = (field: string, message: string): void => context.addIssue({ code: 'custom', path: [field], message });
  if (fields.at !== undefined && fields.files === undefined) refuse('at', 'needs "files", since a table has no path of its own');
  if (fields.connection !== undefined) return;
  if (webAdvice(fields.files)) refuse('files', webAdvice(fields.files)!);
  for (const [field, schema] of Object.entries({ path: pathSchema, table: sqlTableSchema }))
    for (const { message } of schema.optional().safeParse(fields[field]).error?.issues ?? []) refuse(field, message);
  for (const field of ['query', 'since', 'overlap', 'tables']) if (field in fields) refuse(field, 'needs a "connection"');
}

export const inputSchema = z.union(
  [
    z.string().min(1),
    z
      .strictObject({
        connection: optional(
          connectionName,
          'From `feitian connection set`. `table` or `query` is then of its database, and `path` or `files` of its bucket.',
        ),
        path: optional(z.string().min(1), 'Such as `/sales/*.csv` or `oss://bucket/sales`.'),
        files: optional(
          z.string().min(1),
          'A path, a pattern or an earlier task. As the `input`, these files are rows of `name`, `size` and `path`; among the `inputs`, a directory. A query reads those of a task, or `task/*.csv`, as a table.',
        ),
        at: optional(
          atSchema,
          'For `files` among the `inputs`: the file or directory of the project that they replace, such as `data/features`. A list takes these paths from them.',
        ),
        table: z.string().min(1).optional(),
        tables: optional(patternsSchema, 'For a mirror: the tables and views to copy, such as `public.*`.'),
        except: optional(patternsSchema, 'The tables and columns that a mirror leaves out, such as `sessions` and `users.password_hash`.'),
        types: optional(
          z.record(z.string(), z.string(), { error: 'must be types by column, such as { "lines.rate": "decimal(18,6)" }' }),
          'For a mirror: the types of the copies by column, such as `{ lines.rate: "decimal(18,6)", "*.took": interval }`.',
        ),
        invalid: optional(
          z.record(z.string(), z.literal([null, 'null'], { error: 'must be null' }), {
            error: 'must name its columns, such as { "users.born_on": null }',
          }),
          "For a mirror: the columns in which a value that the copy's type can't hold becomes null, such as `{ users.born_on: null }`.",
        ),
        query: optional(querySchema, "A query in the dialect of the connection's database."),
        since: optional(
          z.string().min(1),
          "A column with the time of each row's last change. Each run reads only the rows that have changed since the last one.",
        ),
        overlap: optional(
          z.union([timeSchema, z.literal('0s')], { error: 'must be a time such as "10m" or "0s"' }),
          'Such as `10m`: how much earlier `since` begins, for times that the database does not set itself.',
        ),
        partition: optional(partitionSchema, 'The task gets only the rows of `table` with these values of partition columns.'),
        format: optional(
          z.enum(['lines', 'file', ...TABLE_FORMATS], { error: mustBeOneOf(['lines', 'file', ...TABLE_FORMATS]) }),
          'Default: detected for a program that reads tables, and `lines` for others',
        ),
        options: tableOptionsSchema.optional(),
      })
      .refine(hasOneOf('path', 'table', 'files', 'query', 'tables'), `${ONE_LOCATION}, or a "query"`)
      .superRefine(checkLocation),
  ],
  { error: 'must be the name of a task, a path, { "path", "format"? } or { "table", "partition"? }' },
);

/** The names become parameters and variables. FEITIAN_INPUT_NAME and FEITIAN_INPUT_PATH have another meaning. */
export const INPUT_NAME = /^(?!(input|out|name|path)$)[a-z][a-z0-9_]{0,63}$/;

export const inputsSchema = z.record(
  z.string().regex(INPUT_NAME, 'an input has a name of lowercase letters, digits and "_", other than "input", "out", "name" and "path"'),
  inputSchema,
  { error: (issue) => (issue.code === 'invalid_type' ? 'must be inputs by name; for a single one, write "input"' : undefined) },
);

export const outputSchema = z.union(
  [
    z.string(),
    z
      .strictObject({
        connection: optional(
          connectionName,
          'From `feitian connection set`. The rows go to its `table` or `path` after the job has published.',
        ),
        path: optional(z.string().min(1), 'A directory in Pangu, or a prefix of objects.'),
        files: optional(pathSchema, 'A directory in Pangu for the files that the program writes to `out`, or `FEITIAN_OUT`.'),
        at: optional(
          atSchema,
          'For `files`: the file or directory of the project that the program writes instead, such as `models`. The files of a list keep their paths.',
        ),
        format: optional(tableFormatSchema, "Default: 'parquet' for a program that gives a table"),
        overwrite: optional(z.boolean(), 'Default: the directory is replaced if it holds only the parts that a job wrote'),
        parts: optional(
          z.boolean(),
          'Lets several instances write a large result that would otherwise be one file. The names of the parts keep the order of the rows.',
        ),
        table: optional(
          z.string().min(1),
          'A SQL table, which is created if it does not exist. Its rows, or those of `partition`, are replaced, unless there is `key` or `append`.',
        ),
        schema: optional(
          schemaNameSchema,
          'The schema for the copies of a mirror, the models of a dbt project, or the tables that a command writes to `FEITIAN_DUCKDB`. It is created if it does not exist.',
        ),
        key: optional(columnsSchema, 'The rows replace those of `table` that have the same values in these columns, and all others stay.'),
        append: optional(z.boolean(), 'The rows are added to `table`. Another run for the same date adds them only once. Default: false'),
        newColumns: optional(z.enum(['add', 'fail']), "What happens if the rows have a column that `table` lacks. Default: 'fail'"),
        replaceColumns: optional(
          z.boolean(),
          'Unless `table` has partitions, it takes the columns of the rows in every run, also if it was created in SQL. Default: false',
        ),
        partition: partitionSchema.optional(),
      })
      .refine(hasOneOf('path', 'table', 'files', 'schema'), ONE_LOCATION)
      .superRefine(checkLocation),
  ],
  { error: 'must be a path, { "path", "format"? } or { "table", "partition"? }' },
);

export type OutputSpec = z.output<typeof outputSchema>;

export const outputsSchema = z.union([...outputSchema.options, z.array(outputSchema).min(1).max(10)], {
  error: 'must be a path, { "path", "format"? } or { "table", "partition"? }',
});

const isNotEmpty = (fields: object): boolean => Object.keys(fields).length > 0;
const byColumn = <Value extends z.ZodType>(value: Value) => z.record(z.string().min(1), value).refine(isNotEmpty, 'must name a column');

const acceptedValueSchema = z
  .union([z.string(), z.number(), z.boolean()], { error: 'must be text, a number, true or false; a null always passes this check' })
  .refine((value) => !Number.isInteger(value) || Number.isSafeInteger(value), 'has too many digits for a number; put it in quotes');
const referenceSchema = z
  .string({ error: 'must be a table and its column, such as "customers.id"' })
  .regex(new RegExp(`^(${NAME_PART}\\.){1,2}[^.]+$`), 'must be a table and its column, such as "customers.id" or "shop.customers.id"');

const checkFields = {
  unique: optional(columnsSchema, 'Columns that together are a key.'),
  notNull: columnsSchema.optional(),
  acceptedValues: optional(byColumn(z.array(acceptedValueSchema).min(1)), 'By column: the values that it may have, besides null.'),
  references: optional(byColumn(referenceSchema), 'By column: the column that has each of its values, such as `customers.id`.'),
  rowsMin: z.int().min(0).optional(),
  rowsMax: z.int().min(0).optional(),
  sql: optional(
    z.union([querySchema, z.array(querySchema).min(1)], { error: 'must be a query, or a list of queries' }),
    'Queries that must return no rows. They name the task as a table.',
  ),
};

export const checkListSchema = z.strictObject(checkFields).refine(isNotEmpty, `must have a check: ${Object.keys(checkFields).join(', ')}`);
export type CheckList = z.output<typeof checkListSchema>;

export const checksSchema = z
  .strictObject({ ...checkFields, warn: optional(checkListSchema, 'Checks that give a warning, and let the job publish.') })
  .refine(isNotEmpty, `must have "warn" or a check: ${Object.keys(checkFields).join(', ')}`);
/** `key` is that of the task's output. */
export type Checks = z.output<typeof checksSchema> & { key?: string[] | undefined };

/** Zod's own JSON schema is lazy, and so can't run in a workflow. */
const jsonSchema = z.custom<JsonValue>(isJson, 'must be a value of JSON');

export const forEachSchema = z.union([z.string(), z.array(jsonSchema), z.record(z.string(), z.array(jsonSchema))], {
  error: 'must be a list, lists by name such as { "rate": [1, 10] }, or the name of a task',
});

const directorySchema = z
  .string()
  .regex(/^(?!\/|(.*\/)?\.\.(\/|$))[^\0]+$/, 'must be a directory of the project, such as "analytics" or "."');
const selectionSchema = z.union([z.string(), z.array(z.string())], { error: 'must be text such as "tag:daily orders+", or a list' });

export const dbtSchema = z.union(
  [
    directorySchema,
    z.strictObject({
      project: directorySchema.default('.').describe('The directory with dbt_project.yml.'),
      select: optional(selectionSchema, "As dbt's `--select`. Other tables stay as they are. Default: all"),
      exclude: optional(selectionSchema, "As dbt's `--exclude`."),
      vars: optional(z.record(z.string(), jsonSchema), "As dbt's `--vars`."),
      fullRefresh: optional(z.boolean(), 'Builds incremental models from nothing, as `--rebuild` does for one run. Default: false'),
      target: optional(z.string().regex(/^[\w-]+$/, 'must be a name such as "prod"'), "What `target.name` gives. Default: 'prod'"),
    }),
  ],
  { error: 'must be the directory of a dbt project, or { "project", "select"?, "exclude"?, "vars"?, "fullRefresh"?, "target"? }' },
);
export type DbtSpec = z.output<typeof dbtSchema>;

export const mayFailSchema = z.union([z.int().min(0), z.string().regex(/^(100|\d{1,2}(\.\d+)?)%$/, 'must be a share such as "5%"')], {
  error: 'must be a number of instances, or a share such as "5%"',
});

/** A fraction is refused, because YAML turns 1.10 into 1.1. */
const cacheVersionSchema = z.union([z.int(), z.string().min(1).max(256)], { error: 'must be a whole number, or a text such as "1.10"' });
const keyedCacheSchema = z.strictObject({ by: columnsSchema, version: cacheVersionSchema.optional(), callsMax: z.int().min(0).optional() });

export const cacheSchema = z.union([z.boolean(), keyedCacheSchema], {
  error: 'must be true, false or like { "by": ["id"] }',
});

const VARIABLE_RULE = 'a variable has letters, digits and "_", and does not begin with a digit or FEITIAN_';
const variableSchema = z.string().regex(/^(?!FEITIAN_)[A-Za-z_]\w{0,127}$/, VARIABLE_RULE);
const NO_NUL = /^[^\0]*$/;

/** Values are text only, because YAML turns 007 into 7, and 1.10 into 1.1. */
export const envSchema = z.record(variableSchema, z.string().max(32_768).regex(NO_NUL, 'must not have a NUL character'));

export const secretsSchema = z.union([z.array(variableSchema), z.record(variableSchema, secretReference)], {
  error: 'must be a list of names, or names by variable',
});

/** The document is in the workflow's history, where a payload has at most 2 MiB. */
const FILES_BYTES_MAX = 512 * 1024;

export const filesSchema = z
  .record(
    z
      .string()
      .regex(/^(?!(.*\/)?\.\.?(\/|$))[^/\\\0]+(\/[^/\\\0]+)*$/, 'a file has a relative path without "." and "..", such as lib/shop.py'),
    z.string(),
  )
  .refine(
    (files) => Object.values(files).reduce((sum, text) => sum + text.length, 0) <= FILES_BYTES_MAX,
    `must have at most ${FILES_BYTES_MAX / 1024} KiB in all; put larger programs into a "package"`,
  );
