/** What other subsystems use of ODPS: OSS serves tables to other engines, and jobs split their queries into stages. */
export { answerCatalogue } from './iceberg/answer-catalogue.ts';
export { TABLES_BUCKET } from './iceberg/locations.ts';
export { type ObjectsContext, openObject } from './iceberg/open-object.ts';
export { createTaskCutter } from './stages/cut-task.ts';
