import type { TableReading } from '../contract.ts';

/** Whether a node of release 0.5 could misread this table without an error. */
export const needsTextNode = (reading: TableReading | undefined): boolean => reading?.encoding !== undefined;
