/** What others use of SQL: object storage shows tables to other engines, and jobs cut their queries into stages. */
export { answerCatalogue } from './iceberg/answer-catalogue.ts';
export { TABLES_BUCKET } from './iceberg/locations.ts';
export { type ObjectsContext, openObject } from './iceberg/open-object.ts';
export { createTaskCutter } from './stages/cut-task.ts';
