/** Parses the attribute values of a DynamoDB request, such as `{"N": "1.50"}`, into canonical form: numbers normalized, sets sorted. */
import type { Item, Value } from '../contract.ts';
import { EarlyValidationError, invalid, invalidParameter, malformed } from './errors.ts';
import { asBoolean, asList, asObject, asText } from './json.ts';
import { normalizeNumber } from './number.ts';
import { NESTING_MAX, type SetType, setOf, type ValueType } from './value.ts';

export const VALUE_TYPES: readonly ValueType[] = ['S', 'N', 'B', 'BOOL', 'NULL', 'SS', 'NS', 'BS', 'L', 'M'];
export const TOO_DEEP = 'Nesting Levels have exceeded supported limits';
const ONE_TYPE = 'must contain exactly one of the supported datatypes';

const EMPTY_SET: Readonly<Record<SetType, string>> = {
  SS: 'An string set  may not be empty',
  NS: 'An number set  may not be empty',
  BS: 'Binary sets should not be empty',
};

/** DynamoDB words a few errors differently if the request is a batch or a transaction. */
export type ErrorWording = 'single' | 'batch';

export function parseItem(json: unknown, wording: ErrorWording = 'single', level = 1): Item {
  const entries = Object.entries(asObject(json)).map(([name, value]): [string, Value] => {
    if (name === '') throw invalid('Empty attribute name');
    return [asText(name), parseValue(value, wording, level)];
  });
  return Object.fromEntries(entries);
}

export function parseValue(json: unknown, wording: ErrorWording = 'single', level = 1): Value {
  if (level > NESTING_MAX) throw invalid(`${TOO_DEEP}: Attributes in the item have nested levels beyond supported limit`);
  const fields = asObject(json ?? {});
  const [type, other] = Object.keys(fields).filter((each) => VALUE_TYPES.includes(each as ValueType) && fields[each] !== null);
  if (type === undefined) throw new EarlyValidationError(`Supplied AttributeValue is empty, ${ONE_TYPE}`);
  if (other !== undefined) throw new EarlyValidationError(`Supplied AttributeValue has more than one datatypes set, ${ONE_TYPE}`);
  const content = fields[type];
  switch (type) {
    case 'S':
      return { S: asText(content) };
    case 'N':
      return { N: parseNumber(content, wording) };
    case 'B':
      return { B: parseBytes(content) };
    case 'BOOL':
      return { BOOL: asBoolean(content) };
    case 'NULL':
      if (!asBoolean(content)) throw invalidParameter('Null attribute value types must have the value of true');
      return { NULL: true };
    case 'L':
      return { L: asList(content).map((each) => parseValue(each, wording, level + 1)) };
    case 'M':
      return { M: parseItem(content, wording, level + 1) };
    default:
      return parseSet(type as SetType, asList(content), wording);
  }
}

function parseNumber(json: unknown, wording: ErrorWording): string {
  if (json === '' && wording === 'batch') throw invalid('The parameter cannot be converted to a numeric value');
  return normalizeNumber(asText(json));
}

/** Validates base64 strictly, because Node's decoder skips invalid characters, which would store the wrong bytes. */
function parseBytes(json: unknown): string {
  const text = asText(json);
  if (text.length % 4 !== 0) throw malformed(`Base64 encoded length is expected a multiple of 4 bytes but found: ${text.length}`);
  if (Buffer.from(text, 'base64').toString('base64') !== text) throw malformed('Invalid Base64 character');
  return text;
}

function parseSet(type: SetType, list: readonly unknown[], wording: ErrorWording): Value {
  if (list.length === 0) throw Object.assign(invalidParameter(EMPTY_SET[type]), { isEmptySet: true });
  const members = list.map((each) => (type === 'SS' ? asText(each) : type === 'NS' ? parseNumber(each, wording) : parseBytes(each)));
  const set = setOf(type, members);
  if (set[type]!.length === members.length) return set;
  const isSingle = wording === 'single';
  if (type === 'NS')
    throw isSingle ? invalidParameter('Input collection contains duplicates.') : invalid('Input collection contains duplicates');
  const shown = (isSingle ? members.map((each) => JSON.stringify(each)) : members).join(isSingle && type === 'BS' ? ',' : ', ');
  throw invalidParameter(`Input collection [${shown}]${type === 'BS' ? 'of type BS' : ''} contains duplicates.`);
}
