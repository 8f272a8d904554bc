import { quoted } from '../../datasets/client.ts';
import { CannotSplit } from './cannot-split.ts';
import { constantSql } from './constant-sql.ts';
import type { BoundCall, Constant } from './plan-format.ts';

/** Aggregates without bind data (constant arguments that DuckDB has moved into `function_data`). Their result depends only on the rows. */
const WITHOUT_BIND_DATA = new Set(
  `any_value approx_count_distinct approx_top_k arbitrary arg_max arg_max_null arg_min arg_min_null argmax argmin array_agg avg bit_and bit_or bit_xor bool_and bool_or corr
  count count_if count_star countif covar_pop covar_samp entropy favg first fsum histogram kahan_sum kurtosis kurtosis_pop last list mad max max_by mean min min_by mode
  product regr_avgx regr_avgy regr_count regr_intercept regr_r2 regr_slope regr_sxx regr_sxy regr_syy sem skewness stddev stddev_pop stddev_samp sum sum_no_overflow
  sumkahan var_pop var_samp variance`.split(/\s+/),
);
const BIND_DATA_FROM_TYPES = new Set(['median', 'sum', 'sum_no_overflow']);
const TEXT_AGGREGATES = new Set(['group_concat', 'listagg', 'string_agg']);
const QUANTILES = new Set(['quantile', 'quantile_cont', 'quantile_disc']);

/** All aggregates that a stage of a distributed query may call. */
export const AGGREGATES: ReadonlySet<string> = new Set([...WITHOUT_BIND_DATA, ...BIND_DATA_FROM_TYPES, ...TEXT_AGGREGATES, ...QUANTILES]);

/** DuckDB's optimiser uses `sum_no_overflow` for small numbers, but SQL may not call it. */
export const aggregateName = ({ name }: BoundCall): string => (name === 'sum_no_overflow' ? 'sum' : name);

/** @returns SQL for the aggregate's constant arguments, such as a separator, recovered from its bind data */
export function constantArguments({
  name,
  has_serialize: hasBindData,
  function_data: data,
  original_arguments: written,
}: BoundCall): string[] {
  if (!hasBindData && WITHOUT_BIND_DATA.has(name)) return [];
  if (TEXT_AGGREGATES.has(name) && typeof data?.separator === 'string') return [quoted(data.separator)];
  if (BIND_DATA_FROM_TYPES.has(name)) return [];
  if (QUANTILES.has(name) && data?.desc === false) {
    const fractions = (data.quantiles as Constant[]).map(constantSql).join(', ');
    return [written[1]?.id === 'LIST' ? `[${fractions}]` : fractions];
  }
  throw new CannotSplit(`it has the aggregate ${name}`);
}
