/** Converts JSON lines and CSV rows of imported files to OTS items. An invalid one throws the OtsError of a single-item (not batch) call. */
import type { Item } from '../../contract.ts';
import { invalid } from '../errors.ts';
import { parseWholeItem } from '../requests/item-write.ts';
import { type Definition, keyNames } from '../table.ts';

export function itemOfLine(line: string): Item {
  let json: { Item?: unknown } | null;
  try {
    json = JSON.parse(line);
  } catch {
    throw invalid('it is not JSON. Each line must be one whole item');
  }
  if (!json?.Item || Object.keys(json).length > 1) throw invalid('it does not have the form {"Item": {"name": {"S": "text"}, …}}');
  return parseWholeItem(json.Item, 'single');
}

/** Why these column names cannot describe items of the table; undefined if they can. */
export function headerProblem(table: Definition, names: readonly string[]): string | undefined {
  const missing = keyNames(table).find((name) => !names.includes(name));
  if (missing !== undefined)
    return `no column has the name of the key, ${JSON.stringify(missing)}. The columns are ${JSON.stringify(names)}`;
  const seen = new Set<string>();
  const twice = names.find((name) => name !== '' && seen.size === seen.add(name).size);
  return twice === undefined ? undefined : `two columns have the name ${JSON.stringify(twice)}`;
}

/** As in DynamoDB, key attributes get their declared types, all others are strings, and an empty cell gives no attribute. */
export function itemOfRow({ attributes }: Definition, names: readonly string[], cells: readonly string[]): Item {
  if (names.every((name, i) => name === cells[i]!.trim())) throw invalid('it repeats the names of the columns');
  const entries = names.flatMap((name, i) => {
    if (cells[i] === '') return [];
    if (name === '') throw invalid(`column ${i + 1} has a value, but no name. Give it one in the first row`);
    const type = attributes.find((each) => each.name === name)?.type ?? 'S';
    return [[name, { [type]: type === 'S' ? cells[i] : cells[i]!.trim() }]];
  });
  return parseWholeItem(Object.fromEntries(entries), 'single');
}
