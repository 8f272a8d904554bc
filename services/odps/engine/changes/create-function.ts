import type { DuckDBConnection } from '@duckdb/node-api';
import { messageOf } from '../../../base/errors.ts';
import { toJavaScript, valueKind } from '../../../fuxi/client.ts';
import { SqlError } from '../../contract.ts';
import type { ChangeOf } from '../../core/change.ts';
import { ComposedSql } from '../../core/composed-sql.ts';
import { checkFunctionRight } from '../check-rights.ts';
import { readStatement } from '../read-statement.ts';
import type { ChangeAnswer, ChangeContext, PreparedChange } from './context.ts';

const TYPES = 'text, boolean, smallint, integer, bigint, double, decimal, date and timestamp';

/** Prepares `create function`, which only stores the function. Its code does not run until a query calls it. */
export async function prepareFunction(context: ChangeContext, change: ChangeOf<'create function'>): Promise<PreparedChange> {
  const { services, user, sql } = context;
  const { name, parameters, returns, language, code, isStrict, replaces } = change;
  checkFunctionRight(user, 'write', name, services.cluster);
  if (await isTaken(services.database.connection, name, parameters.length))
    throw new SqlError('InvalidSql', `SQL uses the name ${name} itself: choose another one`);
  // Let DuckDB parse the types, through a query that is only prepared.
  const query = new ComposedSql(sql).add('select cast(null as ', returns, ')');
  for (const { type } of parameters) query.add(', cast(null as ', type, ')');
  const { first, close } = await context.prepareQuery(query);
  close();
  const [result, ...types] = first.columns.map(({ type }) => String(type));
  const unsupported = [result!, ...types].find((type) => valueKind(type) === undefined);
  if (unsupported !== undefined)
    throw new SqlError('InvalidSql', `functions can't have the type ${unsupported}`, { details: { hint: `They can have ${TYPES}.` } });
  const created = {
    name,
    owner: user.name,
    parameters: parameters.map((parameter, i) => ({ name: parameter.name, type: types[i]! })),
    returns: result!,
    language,
    isStrict,
    code,
    program: language === 'typescript' ? withoutTypes(name, code) : code,
  };
  return {
    parameters: [],
    close: () => {},
    async run() {
      if (!(await services.store.functions.create(created, replaces)))
        throw new SqlError('InvalidSql', `there is a function ${name} already: use create or replace function`);
      return { command: 'CREATE FUNCTION' };
    },
  };
}

/** Whether the name is a built-in function, or syntax such as `coalesce(`, in which case the user's function would never be called. */
async function isTaken(connection: DuckDBConnection, name: string, parameters: number): Promise<boolean> {
  const call = `select ${name}(${new Array(parameters).fill('null').join(', ')})`;
  const calls = await readStatement(connection, call).then(
    (statement) => statement.calls,
    (): string[] => [],
  );
  const known = await connection.runAndReadAll('select 1 from duckdb_functions() where function_name = $1 limit 1', [name]);
  return !calls.includes(name) || known.currentRowCount > 0;
}

function withoutTypes(name: string, code: string): string {
  try {
    return toJavaScript(code, `${name}.ts`, 'ts');
  } catch (error) {
    throw new SqlError('InvalidSql', messageOf(error), { cause: error });
  }
}

/** Runs `drop function`. Views that call the function will fail afterwards. */
export async function dropFunction(
  { services, user }: ChangeContext,
  { name, ifExists }: ChangeOf<'drop function'>,
): Promise<ChangeAnswer> {
  checkFunctionRight(user, 'write', name, services.cluster);
  if (!(await services.store.functions.drop(name)) && !ifExists) throw new SqlError('InvalidSql', `there is no function ${name}`);
  return { command: 'DROP FUNCTION' };
}
