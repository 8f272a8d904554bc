/** Throws if an object in the JSON text has a duplicate key. `JSON.parse` would silently keep only the last value. */
export async function assertUniqueKeys(json: string): Promise<void> {
  const keyCount = [...json.matchAll(KEY_OR_TEXT)].filter(([, colon]) => colon !== undefined).length;
  if (keyCount === keysIn(JSON.parse(json))) return;
  const yaml = await import('yaml');
  const text = json.replaceAll(/\r\n?/g, '\n');
  const duplicate = yaml.parseDocument(text).errors.find(({ code }) => code === 'DUPLICATE_KEY');
  if (!duplicate) return;
  const [key] = /"(?:\\.|[^"\\])*"/.exec(text.slice(duplicate.pos[0])) ?? [];
  throw new Error(`there are two ${key} in one object, the second at line ${duplicate.linePos?.[0].line}`);
}

const KEY_OR_TEXT = /"(?:\\.|[^"\\])*"(\s*:)?/g;

function keysIn(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 0;
  const below = Object.values(value).reduce((sum: number, each) => sum + keysIn(each), 0);
  return Array.isArray(value) ? below : below + Object.keys(value).length;
}
