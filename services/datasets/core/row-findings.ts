/** Tells of the rows of a CSV file or a sheet that look like totals, units or another header. */
import type { CsvInspection } from './csv-reading.ts';
import type { Finding } from './findings.ts';
import { continuesHeader } from './header-rows.ts';
import { READING_HINTS } from './reading-hints.ts';
import type { TotalRow } from './total-rows.ts';

export interface RowFinding extends Finding {
  /** The row, as `TableColumn.because` names it. */
  location?: string;
}

/** @param mayHaveUnits the file may have a header, and it is not known where that ends */
export function rowFindings({ path, start, secondHeader, total }: CsvInspection, mayHaveUnits: boolean): RowFinding[] {
  const findings: RowFinding[] = [];
  const add = (cause: string, row: number | undefined, looks: string, advice: string): void => {
    const text = `${rowOf(path, row)} looks like ${looks}, and is read as data`;
    findings.push({ cause, path, text, advice, isWarning: true, ...(row !== undefined && { location: `${path}, row ${row}` }) });
  };
  const isSheet = start.syntax.typed === true;
  const [, second, ...below] = start.rows;
  const hasUnits = mayHaveUnits && second !== undefined && continuesHeader(second, below);
  if (hasUnits) add('units', 2, 'units or more of the header', `if it is, ${READING_HINTS.headerRows.job}`);
  if (secondHeader !== undefined && !(hasUnits && secondHeader === 2))
    add(
      'second header',
      secondHeader,
      'a second header',
      isSheet ? `for one table, ${READING_HINTS.range.job}` : 'two tables need a file each',
    );
  if (total?.isCertain) {
    const text = `${rowOf(path, total.row)} (${JSON.stringify(total.label)}) is the total of the other rows, and is left out`;
    findings.push({ cause: 'total left out', path, text, advice: `to keep it, ${READING_HINTS.keepTotals.job}`, isWarning: false });
  } else if (total && total.label === undefined) {
    const advice = `sums then count its values twice, so filter it out${isSheet ? `, or ${READING_HINTS.range.job}` : ''}`;
    add('total', total.row, 'a total of other rows', advice);
  }
  return findings;
}

const rowOf = (path: string, row: number | undefined): string => `${row === undefined ? 'one of the last rows' : `row ${row}`} of ${path}`;

export const describeTotal = (path: string, { row, label }: TotalRow): string =>
  `${rowOf(path, row)} (${JSON.stringify(label)}) looks like a total of other rows, which sums would count twice`;

/** Refuses a labelled total that can't be left out safely, such as that of a group. */
export const totalProblem = (path: string, total: TotalRow): string =>
  `${describeTotal(path, total)}. To read all rows as data, and filter out the totals yourself, ${READING_HINTS.keepTotals.job}`;
