import type { TableReading } from '../contract.ts';

/** Whether a node of release 0.5 could misread this table without an error. */
export function needsTextNode(reading: TableReading | undefined): boolean {
  if (!reading) return false;
  return reading.encoding !== undefined || (reading.forms ?? []).some(({ totalRow, isEndUnseen }) => totalRow || isEndUnseen);
}
