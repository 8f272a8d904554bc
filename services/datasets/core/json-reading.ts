import type { TableColumn } from '../contract.ts';
import type { JsonShape } from './json-shape.ts';
import { uniqueNames } from './unique-names.ts';

/**
 * Derives a table's columns from the keys of its JSON objects. As in DuckDB, a key that differs from another only in case is renamed. `isMixed`: a
 * text column that also has numbers. `field.type(true)` also allows types that change the values' formatting, and gives the alternative type.
 */
export function jsonColumns(shape: JsonShape): TableColumn[] {
  const names = uniqueNames([...shape.fields.keys()].map((key, i) => key || `C${i}`));
  return [...shape.fields].map(([key, field], i) => {
    const name = names[i]!;
    const [type, alternativeType] = [field.type(), field.type(true)];
    const { dates, times } = field;
    const nestedDates = dates ? [] : field.datesAt(name);
    const isMixed = type === 'VARCHAR' && field.hasNumbers;
    return {
      name,
      type,
      ...(isMixed ? { isMixed } : {}),
      ...(dates && { dates }),
      ...(times && { times }),
      ...(nestedDates.length > 0 && { nestedDates }),
      ...(alternativeType === type ? {} : { also: alternativeType }),
      ...(name === key ? {} : { key }),
    };
  });
}
