/**
 * Maps each OTS attribute to a SQL column, with a type that holds all its values exactly. The query reads the items from JSON lines, which have one
 * field per attribute and DynamoDB type (attributes.ts).
 */
import { quotedName } from '../../datasets/client.ts';
import { type Attribute, fieldOf, type StoredType } from './attributes.ts';

export interface OtsColumn {
  name: string;
  attribute: string;
  type: string;
  /** SQL that computes the column from the attribute's JSON fields. */
  value: string;
  notes: string[];
}

/** DuckDB types of the stored fields, for `read_json`. */
const FIELD_TYPES: Readonly<Record<StoredType, string>> = {
  S: 'VARCHAR',
  N: 'VARCHAR',
  B: 'VARCHAR',
  BOOL: 'BOOLEAN',
  SS: 'VARCHAR[]',
  NS: 'VARCHAR[]',
  BS: 'VARCHAR[]',
  L: 'VARCHAR',
  M: 'VARCHAR',
};

export const fieldTypes = (attributes: readonly Attribute[]): string =>
  `{${attributes.flatMap((each) => [...each.types].map((type) => `${fieldOf(each, type)}: '${FIELD_TYPES[type]}'`)).join(', ')}}`;

/** Keys first, then the other attributes by name, so that the column order does not depend on the item order. */
export function columnsOf(attributes: readonly Attribute[]): OtsColumn[] {
  const others = attributes.filter(({ isKey }) => !isKey).sort((a, b) => (a.name < b.name ? -1 : 1));
  const sorted = [...attributes.filter(({ isKey }) => isKey), ...others];
  const names = columnNames(sorted);
  return sorted.map((attribute, i) => {
    const name = names[i]!;
    const { type, value, note } = typedColumn(attribute, quotedName(name));
    const notes = [
      name !== attribute.name &&
        `the attribute ${JSON.stringify(attribute.name)} is the column ${quotedName(name)}, ${whyRenamed(attribute)}`,
      note,
      attribute.hasQuotedNumbers && `in ${quotedName(name)}, numbers that JSON would round are strings`,
    ];
    return { name, attribute: attribute.name, type, value, notes: notes.filter((each) => typeof each === 'string') };
  });
}

const isSqlName = (name: string): boolean => name !== '' && !name.includes('\0');

const whyRenamed = ({ name }: Attribute): string =>
  isSqlName(name) ? 'because another one differs from it only in capital letters' : 'because SQL has no such name';

/** Attributes that differ only in case get a numeric suffix, except for a key attribute, so that a query can't get the wrong one. */
function columnNames(attributes: readonly Attribute[]): string[] {
  const folded = attributes.map(({ name }) => name.toLowerCase());
  const taken = new Set(folded);
  return attributes.map(({ name, isKey }, i) => {
    const isFirst = folded.indexOf(folded[i]!) === i;
    if (isSqlName(name) && isFirst && (isKey || folded.lastIndexOf(folded[i]!) === i)) return name;
    for (let number = 1; ; number++) {
      const numbered = `${name.replaceAll('\0', '')}_${number}`;
      if (taken.has(numbered.toLowerCase())) continue;
      taken.add(numbered.toLowerCase());
      return numbered;
    }
  });
}

function typedColumn(attribute: Attribute, shown: string): { type: string; value: string; note?: string } {
  const [only, ...more] = [...attribute.types].sort();
  if (only === undefined) return { type: 'VARCHAR', value: 'cast(null as VARCHAR)' };
  if (more.length > 0) return mixedColumn(attribute, [only, ...more], shown);
  const field = fieldOf(attribute, only);
  const cast = (type: string) => ({ type, value: `cast(${field} as ${type})` });
  switch (only) {
    case 'N':
    case 'NS': {
      const { type } = attribute.numbers;
      if (type) return cast(only === 'N' ? type : `${type}[]`);
      const note = `the numbers of ${shown} are text, because no type holds all of them exactly. Cast them to double to sort or calculate, which rounds`;
      return { ...cast(FIELD_TYPES[only]), note };
    }
    case 'B':
      return { type: 'BLOB', value: `from_base64(${field})` };
    case 'BS':
      return { type: 'BLOB[]', value: `list_transform(${field}, lambda member: from_base64(member))` };
    case 'L':
    case 'M':
      return cast('JSON');
    default:
      return cast(FIELD_TYPES[only]);
  }
}

/** A column of mixed types is JSON with DynamoDB's type tags, so that the number 1 and the string "1" stay distinct. */
function mixedColumn(attribute: Attribute, types: readonly StoredType[], shown: string): { type: string; value: string; note: string } {
  const cases = types.map((type) => {
    const field = fieldOf(attribute, type);
    return `when ${field} is not null then json_object('${type}', ${type === 'L' || type === 'M' ? `cast(${field} as JSON)` : field})`;
  });
  const note = `${shown} has values of the types ${types.join(', ')}. So it is JSON that names the type of each: read it as in ${shown}->>'${types[0]}'`;
  return { type: 'JSON', value: `case ${cases.join(' ')} end`, note };
}
