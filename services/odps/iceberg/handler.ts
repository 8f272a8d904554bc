import { answerCatalogue } from './answer-catalogue.ts';
import { TABLES_BUCKET } from './locations.ts';
import { openObject } from './open-object.ts';

/** The Iceberg REST catalogue and the files of ODPS's tables, for engines such as Spark. OSS serves both under `bucket`. */
export const icebergHandler = { bucket: TABLES_BUCKET, answerCatalogue, openObject };
export type IcebergHandler = typeof icebergHandler;
