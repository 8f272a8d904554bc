/** What others use of ODPS: object storage serves its tables to other engines, and jobs split their queries into stages. */
export { type IcebergHandler, icebergHandler } from './iceberg/handler.ts';
export { createTaskCutter } from './stages/cut-task.ts';
