import { quoted, quotedName } from '../../datasets/client.ts';
import { constantSql } from './constant-sql.ts';
import { comparisonOperator, expressionSql } from './expression-sql.ts';
import type { Scan, ScanFilter } from './plan-format.ts';

/** SQL for the predicates that DuckDB's plan has pushed down into a scan. */
export const scanConditions = ({ table_filters: { filters }, names }: Scan): string[] =>
  filters.map(({ key, value }) => filterSql(value, quotedName(names[key]!)));

function filterSql(filter: ScanFilter, value: string): string {
  switch (filter.filter_type) {
    case 'CONSTANT_COMPARISON':
      return `${value} ${comparisonOperator(filter.comparison_type)} ${constantSql(filter.constant)}`;
    case 'IS_NULL':
      return `${value} is null`;
    case 'IS_NOT_NULL':
      return `${value} is not null`;
    case 'CONJUNCTION_AND':
    case 'CONJUNCTION_OR': {
      const parts = filter.child_filters.map((part) => filterSql(part, value));
      return `(${parts.join(filter.filter_type === 'CONJUNCTION_AND' ? ' and ' : ' or ')})`;
    }
    case 'IN_FILTER':
      return `${value} in (${filter.values.map(constantSql).join(', ')})`;
    case 'STRUCT_EXTRACT':
      return filterSql(filter.child_filter, `struct_extract(${value}, ${quoted(filter.child_name)})`);
    case 'EXPRESSION_FILTER':
      return expressionSql(filter.expr, () => value);
    // These filters are only optimisations: another operator checks the same condition.
    case 'OPTIONAL_FILTER':
    case 'DYNAMIC_FILTER':
      return 'true';
  }
}
