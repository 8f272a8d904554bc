/**
 * Prepares an OTS table's items for SQL. A column's type is known only after the last item, so each item is written at once as a JSON line with one
 * field per attribute and DynamoDB type, such as `N3` for numbers of the fourth attribute. columns.ts builds columns from these fields. The file
 * contains no user-chosen field names.
 */
import type { Item, Value } from '../../ots/contract.ts';
import type { OtsTableSummary } from '../../ots/rows-contract.ts';
import { SqlError } from '../contract.ts';
import { isExactInJson, NumberRange } from './numbers.ts';

/** DuckDB needs memory for each column, even if it is nearly empty. */
export const ATTRIBUTES_MAX = 500;
export const EXPORT_HINT = '"feitian ots export" writes a table to files, which SQL and jobs can read at any size.';

export type StoredType = Exclude<keyof Value, 'NULL'>;

/** What has been seen of one attribute across all items. */
export interface Attribute {
  readonly name: string;
  readonly index: number;
  readonly isKey: boolean;
  readonly types: Set<StoredType>;
  /** Range of the `N` and `NS` values. */
  readonly numbers: NumberRange;
  /** A list or map contains a number that had to be written as a JSON string. */
  hasQuotedNumbers: boolean;
}

export const fieldOf = ({ index }: Attribute, type: StoredType): string => `${type}${index}`;

export class Attributes {
  readonly #table: string;
  readonly #byName = new Map<string, Attribute>();

  constructor({ name, keys }: Pick<OtsTableSummary, 'name' | 'keys'>) {
    this.#table = name;
    for (const key of keys) this.#add(key.name, true).types.add(key.type);
  }

  get all(): Attribute[] {
    return [...this.#byName.values()];
  }

  /** Records an item's attributes and types. @returns its JSON line. Errors: TooLarge. */
  lineOf(item: Item): string {
    const fields: string[] = [];
    for (const [name, value] of Object.entries(item)) {
      const attribute = this.#byName.get(name) ?? this.#add(name, false);
      const type = Object.keys(value)[0] as keyof Value;
      if (type === 'NULL') continue;
      attribute.types.add(type);
      if (type === 'N') attribute.numbers.add(value.N!);
      for (const number of value.NS ?? []) attribute.numbers.add(number);
      const stored = type === 'L' || type === 'M' ? plainJson(value, attribute) : value[type];
      fields.push(`"${fieldOf(attribute, type)}":${JSON.stringify(stored)}`);
    }
    return `{${fields.join(',')}}\n`;
  }

  #add(name: string, isKey: boolean): Attribute {
    const index = this.#byName.size;
    if (index === ATTRIBUTES_MAX) {
      const reason = `the items of ots.${this.#table} have more than ${ATTRIBUTES_MAX} different attributes, and each would be a column`;
      throw new SqlError('TooLarge', reason, { details: { hint: EXPORT_HINT } });
    }
    const attribute: Attribute = { name, index, isKey, types: new Set(), numbers: new NumberRange(), hasQuotedNumbers: false };
    this.#byName.set(name, attribute);
    return attribute;
  }
}

/** Converts a value to JSON without DynamoDB's type tags. Sets become arrays, and binary values stay base64. */
function plainJson(value: Value, attribute: Attribute): string {
  const { N, NS, L, M } = value;
  if (N !== undefined) {
    if (isExactInJson(N)) return N;
    attribute.hasQuotedNumbers = true;
    return `"${N}"`;
  }
  const list = L ?? NS?.map((each): Value => ({ N: each }));
  if (list) return `[${list.map((each) => plainJson(each, attribute)).join(',')}]`;
  if (!M) return value.NULL ? 'null' : JSON.stringify(Object.values(value)[0]);
  const members = Object.entries(M).map(([name, each]) => `${JSON.stringify(name)}:${plainJson(each, attribute)}`);
  return `{${members.join(',')}}`;
}
