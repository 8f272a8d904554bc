/** Writes calls such as `list_transform` back as SQL. DuckDB's plan holds their lambda or aggregate in `function_data`, not as an argument. */
import { constantArguments } from './aggregate-settings.ts';
import type { BoundCall, Expression, FunctionCall } from './plan-format.ts';

type ExpressionSql = (expression: Expression, column: (index: number) => string) => string;

const WITH_LAMBDA = /^(list|array)_(transform|apply|filter|reduce)$|^(apply|filter|reduce)$/;
const WITH_AGGREGATE = /^((list|array)_)?(aggr|aggregate)$/;

/** `values`: the SQL of the call's arguments. @returns undefined if the function takes neither a lambda nor an aggregate */
export function listCallSql(
  { name, function_data: data = {} }: FunctionCall,
  values: readonly string[],
  expressionSql: ExpressionSql,
): string | undefined {
  if (WITH_AGGREGATE.test(name)) {
    const { aggr_expr: aggregate } = data.bind_data as { aggr_expr: BoundCall };
    return `${name}(${[...values, ...constantArguments(aggregate)].join(', ')})`;
  }
  if (!WITH_LAMBDA.test(name)) return undefined;
  const {
    lambda_expr: lambda,
    has_index: hasIndex,
    has_initial: hasInitial,
  } = data as { lambda_expr: Expression; has_index: boolean; has_initial: boolean };
  const depth = lambdaDepth(lambda);
  const parameters = Array.from({ length: (name.endsWith('reduce') ? 2 : 1) + (hasIndex ? 1 : 0) }, (_, i) => `e${depth}_${i}`);
  const leadingCount = hasInitial ? 2 : 1;
  // In the lambda, the plan numbers its parameters first, in reverse order, and then the captured columns, which are the call's last arguments.
  const column = (index: number): string => parameters.at(-1 - index) ?? values[leadingCount + index - parameters.length]!;
  const leading = values.slice(0, leadingCount);
  return `${name}(${[leading[0], `lambda ${parameters.join(', ')}: ${expressionSql(lambda, column)}`, ...leading.slice(1)].join(', ')})`;
}

/** Nesting depth of lambdas, used to give each level its own parameter names. */
function lambdaDepth(part: unknown): number {
  if (typeof part !== 'object' || part === null) return 0;
  const below = Math.max(0, ...Object.values(part).map(lambdaDepth));
  return 'lambda_expr' in part ? below + 1 : below;
}
