/** What other modules use of ODPS: OSS serves its tables to other engines as Iceberg, and jobs split their SQL tasks into stages. */
export { type IcebergHandler, icebergHandler } from './iceberg/handler.ts';
export { createTaskCutter } from './stages/cut-task.ts';
