import type { TableReading } from '../contract.ts';

const COLUMNS_SHOWN_MAX = 12;
const NAMES: Readonly<Record<string, string>> = { '': 'nothing', '\t': 'tabs', ' ': 'spaces' };

/** A one-line summary for the user of how a table's files were read: the format, the CSV dialects (`forms`), and the column types. */
export function describeReading({ columns, forms = [], sampled, isWorkbook }: TableReading, format: string): string {
  const [form] = forms;
  const separators = [...new Set(forms.map(({ delimiter }) => NAMES[delimiter] ?? `"${delimiter}"`))];
  const separated = isWorkbook || separators.every((each) => each === NAMES['']) ? '' : ` separated by ${separators.join(' or ')}`;
  const headers = new Set(forms.map(({ header }) => header));
  const header = headers.size > 1 ? 'some with a header' : form?.header ? 'with a header' : 'without a header';
  const how = format === 'csv' && form ? `${separated}, ${header}` : '';
  const shown = columns.slice(0, COLUMNS_SHOWN_MAX).map(({ name, type }) => `${name} ${type}`);
  const more = columns.length - shown.length;
  const types = columns.length === 0 ? 'no columns' : `${shown.join(', ')}${more > 0 ? `, and ${more} more` : ''}`;
  return `${isWorkbook ? 'XLSX' : format.toUpperCase()}${how}: ${types}${sampled ? ' (from samples)' : ''}`;
}
