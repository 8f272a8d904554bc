/** Converts between plain JSON and DynamoDB items. Numbers stay strings throughout, because JavaScript would round them. */
import { assertUniqueKeys } from '../../../services/base/unique-keys.ts';
import type { Item, Value } from '../../../services/ots/contract.ts';
import { UsageError } from '../../terminal/action.ts';

/** JSON with a type tag: every name and string is prefixed with `S`, and every number is a string that is prefixed with `N`. */
type TaggedJson = string | boolean | null | TaggedJson[] | { [name: string]: TaggedJson };

const STRING_OR_NUMBER = /"(?:[^"\\]+|\\.)*"|-?\d[\d.eE+-]*/g;

/** @param isTyped the text is DynamoDB's typed JSON, such as `{"id": {"S": "ann"}}`, which the OTS frontend validates */
export async function parseItem(text: string, isTyped: boolean): Promise<Item> {
  let json: unknown;
  try {
    json = JSON.parse(text);
    await assertUniqueKeys(text);
  } catch (error) {
    throw new UsageError(`the item is not valid JSON: ${(error as Error).message}`);
  }
  if (typeof json !== 'object' || json === null || Array.isArray(json))
    throw new UsageError('an item is one JSON object, such as {"id": "ann"}');
  if (isTyped) return json as Item;
  return toValue(JSON.parse(text.replace(STRING_OR_NUMBER, (token) => (token[0] === '"' ? `"S${token.slice(1)}` : `"N${token}"`)))).M!;
}

function toValue(json: TaggedJson): Value {
  if (json === null) return { NULL: true };
  if (typeof json === 'boolean') return { BOOL: json };
  if (typeof json === 'string') return { [json[0]!]: json.slice(1) };
  if (Array.isArray(json)) return { L: json.map(toValue) };
  return { M: Object.fromEntries(Object.entries(json).map(([name, each]) => [name.slice(1), toValue(each)])) };
}

/** One line of JSON. Without `isTyped`, sets become lists and bytes become base64. */
export function formatItem(item: Item, isTyped: boolean): string {
  // JSON.stringify leaves some control characters unescaped, and terminals would interpret them.
  const escaped = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return (isTyped ? JSON.stringify(item) : formatValue({ M: item })).replace(/\p{Cc}/gu, escaped);
}

function formatValue({ S, N, B, BOOL, SS, NS, BS, L, M }: Value): string {
  if (N !== undefined) return N;
  if (NS) return `[${NS.join(',')}]`;
  if (L) return `[${L.map(formatValue).join(',')}]`;
  if (!M) return JSON.stringify(S ?? B ?? BOOL ?? SS ?? BS ?? null);
  const fields = Object.entries(M).map(([name, value]) => `${JSON.stringify(name)}:${formatValue(value)}`);
  return `{${fields.join(',')}}`;
}

/** Whether the value contains a set or binary data, for which plain JSON has no type. */
export const losesTypes = ({ B, SS, NS, BS, L, M }: Value): boolean =>
  (B ?? SS ?? NS ?? BS) !== undefined || (L ?? Object.values(M ?? {})).some(losesTypes);
