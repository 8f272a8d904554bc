import type { TableReading } from '../contract.ts';

/** Whether a node of release 0.5 could misread this table without an error. */
export function needsTextNode(reading: TableReading | undefined): boolean {
  if (!reading) return false;
  if (reading.encoding !== undefined || reading.columns.some(({ dates, nestedDates, times }) => dates || nestedDates || times?.isMixed))
    return true;
  if (reading.sampled && reading.columns.some(({ type }) => type.includes('STRUCT('))) return true;
  return (reading.forms ?? []).some(({ totalRow, isEndUnseen }) => totalRow || isEndUnseen);
}
