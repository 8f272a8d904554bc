/** Finds local files used as tables in SQL, as in `from 'sales.csv'` or `from read_csv('sales.csv')`, so that `feitian sql` can upload them. */
import { READERS } from '../../../services/odps/core/read-file-options.ts';
import { sqlTokens, type Token } from '../../../services/odps/core/sql-tokens.ts';
import { is, isDistinctFrom } from '../../../services/odps/core/token-reader.ts';

/** Keywords that are followed by a table or query. */
const BEFORE_TABLES: readonly string[] = ['from', 'join', 'using', 'describe', 'desc', 'summarize'];
/** Tokens that begin a subquery in parentheses. Other parentheses belong to functions, such as `extract(year from day)`. */
const SUBQUERY_STARTS: readonly string[] = ['select', 'from', 'with', 'describe', 'summarize', '('];
/** Keywords that end a list of tables. */
const CLAUSES: readonly string[] = 'select where group order having limit offset window qualify on union intersect except'.split(' ');

export function localFileTokens(sql: string): Token[] {
  const found: Token[] = [];
  /** State per open parenthesis. `isNext`: a table comes next. `isList`: a comma leads to another table. */
  const levels = [{ isFunction: false, isNext: false, isList: false }];
  const tokens = sqlTokens(sql);
  for (const [i, token] of tokens.entries()) {
    const { kind, value } = token;
    const level = levels.at(-1)!;
    const isReaderArgument = is(tokens[i - 1], '(') && Object.hasOwn(READERS, tokens[i - 2]?.value ?? '');
    if (isReaderArgument && kind === 'string' && !value.includes('://')) found.push(token);
    if (kind === 'symbol' && value === '(') {
      const first = tokens[i + 1];
      levels.push({
        isFunction: !(first && first.kind !== 'string' && SUBQUERY_STARTS.includes(first.value)),
        isNext: false,
        isList: false,
      });
      level.isNext = false;
    } else if (kind === 'symbol' && value === ')') {
      if (levels.length > 1) levels.pop();
    } else if (level.isFunction) {
    } else if (kind === 'word' && BEFORE_TABLES.includes(value) && !isDistinctFrom(tokens, i))
      Object.assign(level, { isNext: true, isList: true });
    else if (kind === 'symbol' && value === ',') level.isNext = level.isList;
    else {
      if (level.isNext && (kind === 'string' || kind === 'quoted') && !value.includes('://')) found.push(token);
      level.isNext = false;
      if (kind === 'word' && CLAUSES.includes(value)) level.isList = false;
    }
  }
  return found;
}
