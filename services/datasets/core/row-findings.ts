/** Warns of the rows of a CSV file or a sheet that are read as data, but look like totals, units or another header. */
import type { CsvInspection } from './csv-reading.ts';
import type { Finding } from './findings.ts';
import { continuesHeader } from './header-rows.ts';
import { READING_HINTS } from './reading-hints.ts';

export interface RowFinding extends Finding {
  /** The row, as `TableColumn.because` names it. */
  location?: string;
}

/** @param mayHaveUnits the file may have a header, and it is not known where that ends */
export function rowFindings({ path, start, secondHeader, total }: CsvInspection, mayHaveUnits: boolean): RowFinding[] {
  const findings: RowFinding[] = [];
  const add = (cause: string, row: number | undefined, looks: string, advice: string): void => {
    const text = `${row === undefined ? 'one of the last rows' : `row ${row}`} of ${path} looks like ${looks}, and is read as data`;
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
  if (total) {
    const label = total.label === undefined ? '' : ` (${JSON.stringify(total.label)})`;
    const advice = `sums then count its values twice, so filter it out${isSheet ? `, or ${READING_HINTS.range.job}` : ''}`;
    add('total', total.row, `a total of other rows${label}`, advice);
  }
  return findings;
}
