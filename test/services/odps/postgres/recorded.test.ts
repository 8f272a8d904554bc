import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import postgres from 'postgres';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type OpenServer, openServer } from './open-server.ts';

/**
 * Statements that clients send by themselves, as they were sent. `recorded/<client>.sql` has them, and `recorded/<client>.txt` their answers.
 * `npx vitest run -u` writes the answers again.
 */
const CLIENTS = ['psql', 'jdbc', 'odbc', 'npgsql', 'sqlalchemy', 'asyncpg', 'dbeaver', 'metabase', 'grafana'];
const ROWS_MAX = 8;
/** The types as which drivers send values. */
const typeOf = (value: string | number | boolean): number => {
  if (typeof value === 'string') return value.startsWith('{') ? 1028 : 1043;
  return typeof value === 'number' ? 20 : 16;
};

interface Recorded {
  name: string;
  sql: string;
  values: (string | number | boolean)[];
}

const pathOf = (name: string): string => fileURLToPath(new URL(`recorded/${name}`, import.meta.url));

/** A statement follows a line with its name and the values of its parameters, as in `-- columns ["games"]`. */
function readStatements(client: string): Recorded[] {
  const [, ...blocks] = readFileSync(pathOf(`${client}.sql`), 'utf8').split('\n\n-- ');
  return blocks.map((block) => {
    const [, name, values, sql] = /^(.*?)(?: (\[.*\]))?\n([\s\S]*)$/.exec(block)!;
    return { name: name!, sql: sql!, values: JSON.parse(values ?? '[]') };
  });
}

let server: OpenServer;
let sql: postgres.Sql;
beforeAll(async () => {
  server = await openServer();
  sql = postgres(server.url, { max: 1, onnotice: () => {} });
});
afterAll(async () => {
  await sql.end();
  await server.close();
});

/** Both protocols must give the same. With parameters, there is only the extended one. */
async function ask({ sql: text, values }: Recorded): Promise<string[]> {
  const typed = values.map((value) => sql.typed(value as never, typeOf(value)) as never);
  // Many rows have the same depth.
  const isSorted = /order by(?!\s+depth)/i.test(text);
  const extended = linesOf(await sql.unsafe(text, typed, { prepare: true }).values(), isSorted);
  if (values.length === 0) expect(linesOf(await sql.unsafe(text).values(), isSorted)).toEqual(extended);
  return extended;
}

function linesOf(answer: readonly unknown[][], isSorted: boolean): string[] {
  const lines = answer.map((row) => row.map((value) => (value === null ? '' : textOf(value))).join('|'));
  if (!isSorted) lines.sort();
  return lines.length > ROWS_MAX ? [...lines.slice(0, ROWS_MAX), `… ${lines.length} rows`] : lines;
}

const textOf = (value: unknown): string =>
  value instanceof Date ? value.toISOString() : typeof value === 'object' ? JSON.stringify(value) : String(value);

describe.each(CLIENTS)('%s', (client) => {
  test('gets its answers', async () => {
    const answers: string[] = [];
    const mistakes: string[] = [];
    for (const each of readStatements(client)) {
      const lines = await ask(each).catch((error) => {
        mistakes.push(`${each.name}: ${error.message}`);
        return [];
      });
      answers.push([`-- ${each.name}`, ...lines, ''].join('\n'));
    }
    expect(mistakes).toEqual([]);
    await expect(answers.join('\n')).toMatchFileSnapshot(pathOf(`${client}.txt`));
  });
});
