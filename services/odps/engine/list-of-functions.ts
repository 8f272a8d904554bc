import { quoted, quotedName } from '../../datasets/client.ts';
import { SqlError } from '../contract.ts';
import type { SqlUser } from '../session-contract.ts';
import type { StoredFunction } from '../store/function-store.ts';
import { checkFunctionRight, mayCall } from './check-rights.ts';
import type { Cell } from './listings.ts';
import type { QueryServices } from './open-query.ts';

type Services = Pick<QueryServices, 'store' | 'cluster'>;

const parametersOf = ({ parameters }: StoredFunction, write = (name: string): string => name): string =>
  parameters.map(({ name, type }) => `${write(name)} ${type}`).join(', ');

/** The rows for `show functions`: the user-defined functions that the user may call. */
export const listFunctions = async ({ store, cluster }: Services, user: SqlUser): Promise<Cell[][]> =>
  (await store.functions.list())
    .filter(({ name }) => mayCall(user, name, cluster))
    .map((each) => [each.name, parametersOf(each), each.returns, each.language, each.owner]);

/** Builds the statement that would recreate the function. */
export async function definitionOfFunction({ store, cluster }: Services, user: SqlUser, name: string): Promise<string> {
  checkFunctionRight(user, 'read', name, cluster);
  const [found] = await store.functions.read([name]);
  if (!found) throw new SqlError('InvalidSql', `there is no function ${name}`);
  const { returns, language, isStrict, code } = found;
  return `create function ${quotedName(name)}(${parametersOf(found, quotedName)}) returns ${returns} language ${language}${isStrict ? ' strict' : ''} as ${quoted(code)}`;
}
