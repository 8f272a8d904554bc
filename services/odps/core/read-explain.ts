import { SqlError } from '../contract.ts';
import { sqlTokens } from './sql-tokens.ts';
import { is } from './token-reader.ts';

export interface Explanation {
  /** The query, with the `explain` prefix replaced by spaces so that error positions stay valid. */
  query: string;
  /** `explain analyze`: run the query and show measurements. */
  isAnalyzed: boolean;
}

/** Reads `explain select …`, `explain analyze select …` and Postgres' `explain (analyze, verbose) select …`. @returns undefined for other statements */
export function readExplain(sql: string): Explanation | undefined {
  // Avoids tokenising long statements that can't match.
  if (!/explain/i.test(sql)) return undefined;
  const [first, ...rest] = sqlTokens(sql);
  if (!is(first, 'explain')) return undefined;
  const options: string[] = [];
  if (is(rest[0], '(')) {
    while (rest.length > 0 && !is(rest[0], ')')) options.push(rest.shift()!.value);
    rest.shift();
  } else while (OPTIONS.test(rest[0]?.value ?? '')) options.push(rest.shift()!.value);
  const format = options[options.indexOf('format') + 1];
  if (options.includes('format') && format !== 'text') throw new SqlError('InvalidSql', 'a plan is only given as text');
  const start = rest[0]?.start ?? sql.length;
  const isAnalyzed = options.some((option, i) => ANALYZE.test(option) && !/^(false|off|0)$/.test(options[i + 1] ?? ''));
  return { query: sql.slice(0, start).replace(/[^\n]/gu, ' ') + sql.slice(start), isAnalyzed };
}

const OPTIONS = /^(analy[sz]e|verbose)$/;
const ANALYZE = /^analy[sz]e$/;
