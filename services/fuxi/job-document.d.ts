/**
 * The job document, as people and programs write it. `core/document-schema.ts` has the schema that checks it. The type check of
 * test/services/fuxi/job-document.test.ts fails if the two differ in a field, at any depth.
 *
 *     const job: JobDocument = { name: 'hello', tasks: { hello: { run: { command: ['echo', 'hello'] }, instances: 1 } } };
 *     await client.workflow.start('fuxiJob', { taskQueue: 'feitian', workflowId: 'hello', args: [job] });
 */
export interface JobDocument {
  /** 1 to 100 letters, digits, `_`, `.` or `-`. */
  name: string;
  /** @default 'default' */
  user?: string;
  /** @default 'default' */
  quotaGroup?: string;
  /** 0 to 9; higher goes first. @default 5 */
  priority?: number;
  /** Such as `90s`, `30m`, `12h` or `7d`: the job fails if its tasks have not ended by then. @default no limit */
  timeout?: string;
  /** When the job runs, once it is installed with `feitian job apply`. */
  schedule?: JobSchedule;
  /** Time zone of `schedule`, `date` and `due`, such as `Europe/Berlin`. @default 'UTC' */
  timezone?: string;
  /** The value of `{date}`, such as `2026-01-31` or `2026-01-31T02:15`. @default the scheduled time, or else the start time */
  date?: string;
  /** Values for `{name}` in paths, commands and queries. Null marks a parameter that must be set at submission. */
  parameters?: Record<string, string | null>;
  /** The job starts when these jobs have succeeded for the same day, and these files exist. @default { timeout: '12h' } */
  after?: { jobs?: string[]; files?: string[]; timeout?: string };
  /** Deadline after which the job's team is notified: a time of day such as `06:00`, or a duration from the start such as `3h`. */
  due?: string;
  /** Tasks by name. A name is 1 to 64 letters, digits, `_` or `-`. */
  tasks: Record<string, JobTask>;
  /** @default [] */
  pipes?: JobPipe[];
  /** A `.tgz` in Pangu with files for all tasks without a `package`. `feitian job submit` makes it from the programs next to the document. */
  programs?: string;
  /** The run id of a failed run of this job, whose finished tasks are reused if their input is unchanged. Written by `feitian job retry`. */
  retryOf?: string;
  /** The submitter's signature, added by `feitian job submit --sign`. */
  submitter?: { token: string; proof: string; expires: number };
}

export interface JobSchedule {
  /** A cron expression, such as `15 2 * * *`. */
  cron: string;
  /** Policy for a run that is due while the previous run is still going. @default 'wait' */
  overlap?: 'wait' | 'skip' | 'cancel' | 'allow';
  /** How late a missed run may still start. @default '7d' */
  catchUp?: string;
}

export interface JobTask {
  run: JobProgram;
  /** A tar archive in Pangu, unpacked into the directory where the program runs. */
  package?: string;
  /** A tar in Pangu with the command's root file system, such as `docker save` writes. Needs nodes with a sandbox. */
  image?: string;
  /** `false`: the command can't reach any network. Needs nodes with a sandbox. @default true */
  network?: boolean;
  /** @default 'auto' */
  instances?: number | 'auto';
  /** Resources of each container. @default { cpu: 1, memoryMiB: 256, virtual: {} } */
  resources?: { cpu?: number; memoryMiB?: number; virtual?: Record<string, number> };
  /** The task runs only on nodes with these labels. @default {} */
  labels?: Record<string, string>;
  /** Starts all instances at once, or none. @default false */
  gang?: boolean;
  /** @default { maxAttempts: 4 } */
  retry?: { maxAttempts?: number };
  /** Starts a second attempt for an instance that is much slower than the others. @default { enabled: true, slowdown: 2, afterFraction: 0.5 } */
  backup?: { enabled?: boolean; slowdown?: number; afterFraction?: number };
}

/** Exactly one of `command`, `module`, `sql` and `operator`. */
export interface JobProgram {
  /** The program and its arguments. */
  command?: string[];
  /** `<file>.ts#<export>` */
  module?: string;
  /** A query for DuckDB over the table `input`, such as `select key, count(*) from input group by key`. */
  sql?: string;
  /** `sort`: sorts the files that the task reads. `copy`: copies them. */
  operator?: 'sort' | 'copy' | (string & {});
  options?: SortOptions | Record<string, unknown>;
}

export type SortOptions = {
  /** Compared one after the other, until two records differ. @default the whole record */
  keys?: SortKey[];
  /** One ASCII character between columns. @default '\t' */
  separator?: string;
  /** @default false */
  descending?: boolean;
  /** Keeps only the first of the records with equal keys. @default false */
  unique?: boolean;
};

export type SortKey = {
  /** Counted from 1. @default the whole record */
  column?: number;
  /** The first byte of the key in the column or record. @default 0 */
  start?: number;
  /** The number of bytes. @default up to the end */
  length?: number;
  /** Compares numbers such as `-12.50`, as `sort -n` does. @default false */
  numeric?: boolean;
  /** @default the value of `descending` in the options */
  descending?: boolean;
};

/** Connects files to a task, two tasks, or a task to files. */
export interface JobPipe {
  source: JobFileSource | JobAccessPoint;
  destination: JobFileDestination | JobAccessPoint;
  /**
   * Required between two tasks. `hash`: records with the same key go to the same instance. `range`: instance n gets the n-th range of keys. `one-to-one`:
   * instance n gets what instance n wrote, in that order. `broadcast`: each instance gets all records.
   */
  shuffle?: 'hash' | 'range' | 'one-to-one' | 'broadcast';
}

export interface JobFileSource {
  /** Such as `pangu://local/books/*.txt`, `oss://bucket/books/*.txt`, or `file:///data/*.txt` in a directory that all nodes see and the operator allows. */
  filePattern: string;
  /** What one record is. `csv`, `json` and `parquet` are for tasks with `sql`. @default 'lines' */
  format?: 'lines' | 'file' | 'csv' | 'json' | 'parquet' | { fixedBytes: number };
  /** How `csv` or `json` files are read. Overrides automatic detection. */
  table?: JobTableOptions;
  /** The file is split into parts of this length, which instances read in parallel. @default the length of the file's chunks */
  splitBytes?: number;
}

export interface JobTableOptions {
  /** The field separator of `csv`. */
  delimiter?: string;
  /** Whether the first row of `csv` names the columns. */
  header?: boolean;
  /** Such as `windows-1252`. @default UTF-8 */
  encoding?: string;
  /** DuckDB types by column, such as `text` or `decimal(18,2)`. */
  types?: Record<string, string>;
  /** How dates of `csv` are written, such as `%d.%m.%Y`. */
  dateFormat?: string;
  /** The decimal separator of numbers in `csv`. */
  decimal?: '.' | ',';
  thousands?: '.' | ',' | "'" | ' ';
}

export interface JobFileDestination {
  /** A directory, such as `pangu://local/out/words`, or a prefix of objects, such as `oss://bucket/out/words`. Only the operator `copy` also writes to `file:///data/out`. */
  filePattern: string;
  /** @default false */
  overwrite?: boolean;
  /** The format of the files that a task with `sql` writes. @default lines with tabs between the values */
  format?: 'csv' | 'json' | 'parquet';
  /** Writes this many files, with all records of a key in the same one. @default a file for each instance */
  partitions?: number;
}

export interface JobAccessPoint {
  /** `<task>:output` as a source, `<task>:input` as a destination. Any other name makes files a side input, which each instance reads whole. */
  accessPoint: string;
}
