// Generated from core/document/document-schema.ts by `npm run docs`.

export type JobValue = string | number | boolean | null | JobValue[] | { [key: string]: JobValue };

export interface JobDocument<Task = JobTask> {
  /** 1 to 100 letters, digits, `_`, `.` or `-`. */
  name: string;
  /** The job's former names, the oldest first. It keeps their cursors, appends, days and kept outputs. `[]` confirms that the job is new. */
  renamedFrom?: string | string[];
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
  /** Other values of the parameters. The rows that the job has appended with them for the same period are replaced too. */
  supersedes?: Record<string, string>[];
  /** By period, when you confirmed that its appended rows are deleted from a restored table. The period can then be appended once. */
  cleared?: Record<string, string>;
  /** The job starts when these jobs have succeeded for the same day, and these files exist. */
  after?: {
    /** @default [] */
    jobs?: string[];
    /** @default [] */
    files?: string[];
    /** @default '12h' */
    timeout?: string;
  };
  /** Deadline after which the job's team is notified: a time of day such as `06:00`, or a duration from the start such as `3h`. */
  due?: string;
  /** A directory. Each `.sql` file in or below it becomes a task and a table of its name, in `schema` if that is given. */
  models?: string | { directory?: string; schema?: string };
  /** Tasks by name. A name is 1 to 64 letters, digits, `_` or `-`. */
  tasks: Record<string, Task>;
  /** Each connects files to a task, two tasks, or a task to files. @default [] */
  pipes?: JobPipe[];
  /** A workflow of your own, which the job runs as its child. `tasks` is then empty. Another `version` makes earlier days stale, unless `codeVersion` is the same and their steps have read no changed file. Written by `feitian pipeline`. */
  pipeline?: { workflow: string; taskQueue: string; version?: string; codeVersion?: string };
  /** The name of the pipeline that has started this job. Written by `feitian/pipeline`. */
  partOf?: string;
  /** No other job of that run appends to the same tables. Written by `feitian/pipeline`. */
  appendsOnce?: true;
  /** The step tables whose rows that pipeline has read. Lineage records them as inputs; with `many`, freshness is unknown. */
  valuesFrom?: string[] | 'many';
  /** The libraries of all tasks that don't name their own. */
  requirements?: JobRequirements;
  /** Small programs and other files for all tasks: their texts by relative path, up to 512 KiB in all. */
  files?: Record<string, string>;
  /** The directory that `feitian job submit` sends, relative to the document, such as `..`. The paths of programs are relative to it. @default the document's directory, if it has pyproject.toml, requirements.txt, package.json or tsconfig.json */
  project?: string;
  /** The files for all tasks without a `package`: a `.tgz` in Pangu, or the list of a project's files that `feitian job submit` writes there. */
  programs?: string;
  /** The run id of a failed run of this job, whose finished tasks are reused if their input is unchanged. Written by `feitian job retry`. */
  retryOf?: string;
  /** The job reads production, and publishes nothing until it is promoted. Written by `--trial`. @default false */
  trial?: boolean;
  /** The run ids of other trials, whose outputs this trial reads in place of the published ones. Written by `feitian plan --try`. */
  readsTrials?: string[];
  /** The document has only some tasks of its job, so no `after` counts the run. These are the hashes of their definitions in the whole job. Written by `--select`. */
  selection?: Record<string, string>;
  /** The run id of a trial of this document, whose outputs the job publishes. Written by `feitian job promote`. */
  promotes?: string;
  /** How long the job can be undone, up to `30d`. With `0s`, what it replaces is deleted at once. @default "7d" */
  keepReplaced?: string;
  /** No task is skipped, or none of these and of those that come after them. Written by `--fresh` and `job retry --from`. @default false */
  fresh?: boolean | string[];
  /** These tasks replace the table or partition that they otherwise merge into. Written by `--rebuild`. */
  rebuild?: string[];
  /** The tables that these tasks merge into may keep the rows from before a change of their programs. Written by `--accept-rows`. */
  acceptRows?: string[];
  /** The submitter's signature, added by `feitian job submit --sign`. */
  submitter?: { token: string; proof: string; expires: number };
}

export interface JobSchedule {
  /** A cron expression, such as `15 2 * * *`. */
  cron?: string;
  /** In place of `cron`: the job runs when one of these paths or SQL tables has a new version. `true` means all that its tasks read. */
  onChange?: true | string[];
  /** Policy for a run that is due while the previous run is still going. @default 'wait' */
  overlap?: 'wait' | 'skip' | 'cancel' | 'allow';
  /** How late a missed run may still start. @default '7d' */
  catchUp?: string;
}

export interface JobTask {
  /** Exactly one of `python`, `typescript`, `sql`, `dbt`, `command`, `module` and `operator`. A mirror has none, and the type `Partial<JobTask>`. */
  run: JobProgram;
  /** The name of an earlier task, a path, or an object with a `path` or a SQL `table`. */
  input?: string | JobInput;
  /** More tables or files, by name. Each instance gets them whole: a function as arguments, and a command as `FEITIAN_INPUT_<NAME>`. */
  inputs?: Record<string, string | JobInput>;
  /** A directory, or an object with a `path` or a SQL `table`. A list can have one of each, and exports. */
  output?: string | JobOutput | (string | JobOutput)[];
  /** What the task's output holds. Its lineage shows that. */
  description?: string;
  /** Nothing is published, and no later task starts, unless the task's rows pass these. */
  checks?: JobChecks;
  /** DuckDB types by table and column, for CSV and JSON files whose types would be inferred wrongly. */
  types?: Record<string, Record<string, string>>;
  /** Puts the task's rows into the job's result, up to 16 KiB. @default false */
  result?: boolean;
  /** Divides the input among many instances. A function is called for each batch of this many rows, or with `true` of 65,536 rows or 64 files. @default false */
  batches?: boolean | number;
  /** One instance for each item of a list, each combination of lists by name, or each row of the task with this name. JSON text, as in '[0.5, 1.0]', keeps its numbers as they are written. */
  forEach?: string | JobValue[] | Record<string, JobValue[]>;
  /** Tasks that must be done first, although this one does not read them. */
  needs?: string | string[];
  /** Runs the task after the job has published its outputs, or when it has failed. */
  when?: 'published' | 'failed';
  /** The most instances that run at once. */
  atOnce?: number;
  /** How many instances, or files or rows of `batches`, may fail without failing the job: a number, or a share such as `5%`. @default 0 */
  mayFail?: number | string;
  /** Such as `90s` or `30m`: an attempt that runs longer is killed, and counts as failed. */
  timeout?: string;
  /** The time from SIGTERM to SIGKILL when an attempt is stopped, up to `5m`. @default '10s' */
  grace?: string;
  /** Whether the task is skipped if its program and inputs are unchanged. With `by`, a function or a query gets only the rows of new and changed keys. @default true for SQL without the clock or random numbers, and with `network: false` */
  cache?: boolean | { by: string[]; version?: number | string; callsMax?: number };
  /** Environment variables of the program. */
  env?: Record<string, string>;
  /** Secrets that become environment variables: a list of names, or names by variable. */
  secrets?: string[] | Record<string, string>;
  /** Gives the program credentials for just this RDS database, OSS bucket and OTS table. */
  bind?: { database?: string; bucket?: string; table?: string };
  /** Connections of which each container holds a slot. That limits the use of an API across all jobs. */
  uses?: string[];
  /** The function gets the `cursor` that its last published run has returned, and returns the next one beside its rows. @default false */
  cursor?: boolean;
  /** The libraries of this task, instead of those of the job. Python packages such as `pandas==2.3`, or whether its requirement files are installed. `feitian job submit` writes `auto`, which installs them too, and leaves commands the node's own packages. @default true for functions */
  requirements?: JobRequirements;
  /** A tar archive in Pangu, unpacked into the directory where the program runs. */
  package?: string;
  /** The image of a command or function: a name with a tag, such as `python:3.12-slim`, or a tar in Pangu. Needs nodes with a sandbox. */
  image?: string;
  /** The name of a secret with `user:password` for the image's registry. */
  imageLogin?: string;
  /** `false`: the command can't reach any network. Needs nodes with a sandbox. @default true */
  network?: boolean;
  /** @default 'auto' */
  instances?: number | 'auto';
  /** Resources of each container. */
  resources?: {
    /** @default 1 */
    cpu?: number;
    /** @default 256, 512 for a function, or 1024 with a private database. */
    memoryMiB?: number;
    /** @default {} */
    virtual?: Record<string, number>;
  };
  /** The task runs only on nodes with these labels. @default {} */
  labels?: Record<string, string>;
  /** Starts all instances at once, or none. @default false */
  gang?: boolean;
  /** `delay` is the wait after a failure, such as `1m`. After running out of memory, an attempt gets twice as much, up to `memoryMiBMax`. */
  retry?: {
    /** @default 4 */
    maxAttempts?: number;
    delay?: string;
    memoryMiBMax?: number;
  };
  /** Starts a second attempt for an instance that is much slower than the others. */
  backup?: {
    /** @default true; false with `forEach`, one attempt, or no output. */
    enabled?: boolean;
    /** @default 2 */
    slowdown?: number;
    /** @default 0.5 */
    afterFraction?: number;
  };
}

export interface JobDbt {
  /** The directory with dbt_project.yml. @default '.' */
  project?: string;
  /** As dbt's `--select`. Other tables stay as they are. @default all */
  select?: string | string[];
  /** As dbt's `--exclude`. */
  exclude?: string | string[];
  /** As dbt's `--vars`. */
  vars?: Record<string, JobValue>;
  /** Builds incremental models from nothing, as `--rebuild` does for one run. @default false */
  fullRefresh?: boolean;
  /** What `target.name` gives. @default 'prod' */
  target?: string;
}

export interface JobInput {
  /** From `feitian connection set`. `table` or `query` is then of its database, and `path` or `files` of its bucket. */
  connection?: string;
  /** Such as `/sales/*.csv` or `oss://bucket/sales`. */
  path?: string;
  /** A path, a pattern or an earlier task. As the `input`, these files are rows of `name`, `size` and `path`; among the `inputs`, a directory. A query reads those of a task, or `task/*.csv`, as a table. */
  files?: string;
  /** For `files` among the `inputs`: the file or directory of the project that they replace, such as `data/features`. A list takes these paths from them. */
  at?: string | string[];
  table?: string;
  /** For a mirror: the tables and views to copy, such as `public.*`. */
  tables?: string | string[];
  /** The tables and columns that a mirror leaves out, such as `sessions` and `users.password_hash`. */
  except?: string | string[];
  /** For a mirror: the types of the copies by column, such as `{ lines.rate: "decimal(18,6)", "*.took": interval }`. */
  types?: Record<string, string>;
  /** For a mirror: the columns in which a value that the copy's type can't hold becomes null, such as `{ users.born_on: null }`. */
  invalid?: Record<string, null | 'null'>;
  /** A query in the dialect of the connection's database. */
  query?: string;
  /** A column with the time of each row's last change. Each run reads only the rows that have changed since the last one. */
  since?: string;
  /** Such as `10m`: how much earlier `since` begins, for times that the database does not set itself. */
  overlap?: string | '0s';
  /** The task gets only the rows of `table` with these values of partition columns. */
  partition?: Record<string, string | number>;
  /** @default detected for a program that reads tables, and `lines` for others */
  format?: 'lines' | 'file' | 'csv' | 'json' | 'parquet';
  options?: JobTableOptions;
}

export interface JobOutput {
  /** From `feitian connection set`. The rows go to its `table` or `path` after the job has published. */
  connection?: string;
  /** A directory in Pangu, or a prefix of objects. */
  path?: string;
  /** A directory in Pangu for the files that the program writes to `out`, or `FEITIAN_OUT`. */
  files?: string;
  /** For `files`: the file or directory of the project that the program writes instead, such as `models`. The files of a list keep their paths. */
  at?: string | string[];
  /** @default 'parquet' for a program that gives a table */
  format?: 'csv' | 'json' | 'parquet';
  /** @default the directory is replaced if it holds only the parts that a job wrote */
  overwrite?: boolean;
  /** Lets several instances write a large result that would otherwise be one file. The names of the parts keep the order of the rows. */
  parts?: boolean;
  /** A SQL table, which is created if it does not exist. Its rows, or those of `partition`, are replaced, unless there is `key` or `append`. */
  table?: string;
  /** The schema for the copies of a mirror, the models of a dbt project, or the tables that a command writes to `FEITIAN_DUCKDB`. It is created if it does not exist. */
  schema?: string;
  /** The rows replace those of `table` that have the same values in these columns, and all others stay. */
  key?: string[];
  /** The rows are added to `table`. Another run for the same date adds them only once. @default false */
  append?: boolean;
  /** What happens if the rows have a column that `table` lacks. @default 'fail' */
  newColumns?: 'add' | 'fail';
  /** Unless `table` has partitions, it takes the columns of the rows in every run, also if it was created in SQL. @default false */
  replaceColumns?: boolean;
  partition?: Record<string, string | number>;
}

export interface JobChecks {
  /** Columns that together are a key. */
  unique?: string[];
  notNull?: string[];
  /** By column: the values that it may have, besides null. */
  acceptedValues?: Record<string, (string | number | boolean)[]>;
  /** By column: the column that has each of its values, such as `customers.id`. */
  references?: Record<string, string>;
  rowsMin?: number;
  rowsMax?: number;
  /** Queries that must return no rows. They name the task as a table. */
  sql?: string | string[];
  /** Checks that give a warning, and let the job publish. */
  warn?: JobCheckList;
}

export interface JobCheckList {
  /** Columns that together are a key. */
  unique?: string[];
  notNull?: string[];
  /** By column: the values that it may have, besides null. */
  acceptedValues?: Record<string, (string | number | boolean)[]>;
  /** By column: the column that has each of its values, such as `customers.id`. */
  references?: Record<string, string>;
  rowsMin?: number;
  rowsMax?: number;
  /** Queries that must return no rows. They name the task as a table. */
  sql?: string | string[];
}

export interface JobProgram {
  /** `<file>.py#<function or class>` */
  python?: string;
  /** `<file>.ts#<function or class>` */
  typescript?: string;
  /** The program and its arguments. */
  command?: string[];
  /** The command reads its input as a table in this format. */
  stdin?: 'csv' | 'json';
  /** The command writes a table in this format. */
  stdout?: 'csv' | 'json';
  /** `<file>.ts#<export>` */
  module?: string;
  /** A query for DuckDB. Its tables are `input`, earlier tasks, SQL tables and paths such as `'/sales/*.csv'`. */
  sql?: string;
  /** The directory of a dbt project, which is built with DuckDB. Its sources are SQL tables. */
  dbt?: string | JobDbt;
  /** `sort`: sorts the files that the task reads. `copy`: copies them. */
  operator?: 'sort' | 'copy' | (string & {});
  options?: SortOptions | Record<string, unknown>;
}

export interface JobPipe {
  source: JobFileSource | JobAccessPoint;
  destination: JobFileDestination | JobAccessPoint;
  /** Between two tasks; without it, the pipe carries a table. `hash`: records with the same key go to the same instance. `range`: instance n gets the n-th range of keys. `one-to-one`: instance n gets what instance n wrote, in that order. `broadcast`: each instance gets all records. */
  shuffle?: 'hash' | 'range' | 'one-to-one' | 'broadcast';
}

export interface JobFileSource {
  /** Such as `pangu://local/books/*.txt`, `oss://bucket/books/*.txt`, or `file:///data/*.txt` in a directory that all nodes see and the operator allows. */
  filePattern: string;
  /** What one record is. `csv`, `json` and `parquet` are for SQL, functions, and commands with `stdin`. @default 'lines' */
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
  /** How many rows of `csv` stand above the header, not counting blank ones. */
  titleRows?: number;
  /** The encoding of files without a byte-order mark, also of `lines`, such as `windows-1252`. @default UTF-8 */
  encoding?: string;
  /** DuckDB types by column, such as `text` or `decimal(18,2)`. */
  types?: Record<string, string>;
  /** How dates of `csv` are written, such as `%d.%m.%Y`. */
  dateFormat?: string;
  /** The decimal separator of numbers in `csv`. */
  decimal?: '.' | ',';
  thousands?: '.' | ',' | "'" | ' ';
  /** The sheet of a workbook, if several have data. */
  sheet?: string;
  /** The files to read in a zip file, such as `orders.csv` or `sales-*.csv`. */
  member?: string;
  /** The cells to read of a sheet, with the header, such as `B3:F20` or `B3:F`. */
  range?: string;
  /** The name of a table in a workbook. */
  table?: string;
  /** How many rows of `csv` are the header. Their cells are joined into names. */
  headerRows?: number;
  /** Whether rows of `csv` that are totals of other rows are read as data. @default false */
  keepTotals?: boolean;
}

export interface JobFileDestination {
  /** A directory, such as `pangu://local/out/words`, or a prefix of objects, such as `oss://bucket/out/words`. Only the operator `copy` also writes to `file:///data/out`. */
  filePattern: string;
  /** @default false */
  overwrite?: boolean;
  /** The format of the files that SQL, a function or a command with `stdout` writes. @default for SQL, lines with tabs between the values */
  format?: 'csv' | 'json' | 'parquet';
  /** Writes this many files, with all records of a key in the same one. @default a file for each instance */
  partitions?: number;
}

export interface JobAccessPoint {
  /** `<task>:output` as a source, `<task>:input` as a destination. Any other name makes files a side input, which each instance reads whole. */
  accessPoint: string;
}

export type JobRequirements = string[] | boolean | 'auto';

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
