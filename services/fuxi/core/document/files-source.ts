import { tableOptionsSchema } from '../../../datasets/contract.ts';
import { FuxiError } from '../../contract.ts';
import type { NamedPath } from '../../tables-contract.ts';
import type { TableSource } from './job.ts';

/** The source for files that a query or a view names. Errors: InvalidJob. */
export function filesSourceOf(named: NamedPath): TableSource {
  const options = named.options && Object.keys(named.options).length > 0 ? tableOptionsSchema.safeParse(named.options) : undefined;
  const [issue] = options?.error?.issues ?? [];
  if (issue) throw new FuxiError('InvalidJob', `${issue.path.join('.')} of ${named.path} ${issue.message}`);
  return {
    files: [{ filePattern: named.path }],
    ...(named.format ? { format: named.format } : {}),
    ...(options?.data ? { options: options.data } : {}),
  };
}
