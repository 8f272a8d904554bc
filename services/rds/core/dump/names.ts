/** Matches an identifier as pg_dump writes it. */
export const NAME = '(?:"(?:[^"]|"")+"|\\w+)';

/** Decodes a name in a dump, which is in UTF-8 or else most likely in Latin-1. */
export function decoded(bytes: string): string {
  const text = Buffer.from(bytes, 'latin1').toString();
  return text.includes('\ufffd') ? bytes : text;
}

export const unquoted = (name: string): string => decoded(name.startsWith('"') ? name.slice(1, -1).replaceAll('""', '"') : name);
