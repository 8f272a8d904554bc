/**
 * Applies a mirror's `types` and `invalid` to its columns. A value is converted as it arrives, because a cast at the source could neither name the
 * row of a bad value nor go on after it. So only those conversions are allowed whose result is that of the source's own cast.
 */
import type { ColumnChoice, SourceColumn, SourceTable } from '../mirror-contract.ts';
import { nameOf } from './choose-tables.ts';
import { columnSettings } from './column-settings.ts';
import { needsFitting } from './fit-decimal.ts';
import { isNumberAsText, mayBeRefused, TIMESTAMPTZ } from './incoming-columns.ts';

/** What the database sends for a column that gets another type, or a list of that type. */
export type SelectAs = (column: SourceColumn, type: string) => string;

type Kind = 'integer' | 'decimal' | 'float' | 'date' | 'timestamp' | 'interval' | 'text' | 'other';

const INTEGER = String.raw`\s*[-+]?\d+\s*`;
/** DuckDB rounds some numbers with an exponent wrongly: 9e-10 becomes 0.01. */
const DECIMAL = String.raw`\s*[-+]?(\d+\.?\d*|\.\d+)\s*`;
/** DuckDB would turn a larger number into infinity. */
const DOUBLE = String.raw`\s*[-+]?((\d{1,200}(\.\d*)?|\.\d+)([eE][-+]?\d\d?)?|NaN|Infinity)\s*`;
const DATE = String.raw`\d{4}-\d\d-\d\d`;
const TIME = String.raw`\d\d:\d\d(:\d\d(\.\d{1,6})?)?`;
/** DuckDB checks the grammar, but also takes NaN, infinities and trailing commas. This allows no other words, and a comma only before a value. */
const JSON_TOKENS = String.raw`([\s\]}]|(,\s*)?("([^"\\]|\\.)*"|true|false|null|[-+.\deE:\[{]))*`;
const ANY = '(?s).*';

const integers = (pattern: string) => ({ SMALLINT: pattern, INTEGER: pattern, BIGINT: pattern });

/** The types that each kind can get besides text, and what a value must look like for that. DuckDB's casts alone would take 01/02/03 as a date. */
const CONVERSIONS: Record<Kind, Record<string, string>> = {
  integer: { ...integers(ANY), DECIMAL: ANY, DOUBLE: ANY, BOOLEAN: ANY },
  decimal: { ...integers(DECIMAL), DECIMAL, DOUBLE },
  float: { DECIMAL, DOUBLE: ANY },
  date: { TIMESTAMP: ANY },
  timestamp: { DATE: ANY },
  interval: { INTERVAL: ANY, TIME },
  text: { ...integers(INTEGER), DECIMAL, DOUBLE, DATE, TIME, TIMESTAMP: `${DATE}([ T]${TIME})?`, UUID: ANY, JSON: JSON_TOKENS },
  other: {},
};

export function kindOf(column: SourceColumn): Kind {
  const { type, sourceType } = column;
  if (/INT(EGER)?$/.test(type)) return 'integer';
  if (type.startsWith('DECIMAL') || isNumberAsText(column) || /^money(\[\])?$/.test(sourceType)) return 'decimal';
  if (type === 'FLOAT' || type === 'DOUBLE') return 'float';
  if (type === 'DATE') return 'date';
  if (type === 'TIMESTAMP') return 'timestamp';
  if (type !== 'VARCHAR') return 'other';
  // A time of MySQL is a duration.
  return /^(interval\b|time$)/.test(sourceType) ? 'interval' : 'text';
}

/** @returns why the column can't have the type, or the column with it */
function withType(column: SourceColumn, type: string, selectAs: SelectAs): SourceColumn | string {
  const item = type.replace(/\[\]$/, '');
  const isList = item !== type;
  const hasSameShape = isList === (column.isList ?? false);
  if (hasSameShape && item === column.type) return { ...column, hasSetType: true };
  const converted = { ...column, type: item, isList, hasSetType: true } as const;
  // The text of an instant depends on the session's zone, and bytes need not be text.
  if (type === 'VARCHAR' && column.type !== TIMESTAMPTZ && column.type !== 'BLOB')
    return { ...converted, selectSql: selectAs(column, type), spelling: ANY };
  const conversions = CONVERSIONS[kindOf(column)];
  const spelling = conversions[item.replace(/\(.*/, '')];
  if (hasSameShape && spelling) return { ...converted, selectSql: selectAs(column, type), spelling };
  const allowed = Object.keys(conversions).map((name) => `${name.toLowerCase()}${column.isList ? '[]' : ''}`);
  const choice = allowed.length > 0 ? `choose one of ${allowed.join(', ')}` : 'leave it out';
  return `its type ${column.sourceType} can't become ${type}; ${choice}, or mirror a view that converts it`;
}

/** Whether each value of a key still stands for one row. */
function staysUnique(before: SourceColumn, after: SourceColumn): boolean {
  if (after.nullsInvalid) return false;
  return after.spelling === undefined || (kindOf(before) === 'integer' && after.type !== 'DOUBLE' && after.type !== 'BOOLEAN');
}

export function setTypes<Table extends SourceTable>(
  tables: readonly Table[],
  choice: ColumnChoice,
  selectAs: SelectAs,
): { tables: Table[]; problems: string[]; warnings: string[] } {
  const settings = columnSettings(tables, choice);
  const problems = [...settings.problems];

  function setColumn(table: Table, column: SourceColumn): SourceColumn {
    const type = settings.typeOf(table, column.name);
    const typed = type === undefined ? column : withType(column, type, selectAs);
    if (typeof typed === 'string') {
      problems.push(`"types" names ${nameOf(table)}.${column.name}, but ${typed}`);
      return column;
    }
    const nullsInvalid = settings.nullsInvalid(table, column.name) && (mayBeRefused(typed) || needsFitting(typed));
    return { ...typed, ...(nullsInvalid && { nullsInvalid }), ...(table.key?.includes(column.name) && { isKey: true }) };
  }

  function setTable(table: Table): Table {
    const columns = table.columns.map((column) => setColumn(table, column));
    const set = columns.filter(({ hasSetType, nullsInvalid }) => hasSetType || nullsInvalid);
    if (set.length === 0) return { ...table, columns };
    const described = JSON.stringify(
      set.map(({ name, type, isList, hasSetType, nullsInvalid }) => [name, type, isList, hasSetType, nullsInvalid]),
    );
    const changed = { ...table, columns, settings: described };
    const keepsKey = columns.every((column, i) => !column.isKey || staysUnique(table.columns[i]!, column));
    return keepsKey ? changed : { ...changed, key: undefined, whyWhole: table.whyWhole ?? '"types" or "invalid" may change its keys' };
  }

  return { tables: tables.map(setTable), problems, warnings: settings.warnings };
}
