import type { Problem } from '../../../services/base/problems.ts';
import { sqlTablesOf } from '../../../services/fuxi/core/document/inputs.ts';
import type { Job } from '../../../services/fuxi/core/document/job.ts';
import { upstreamOf } from '../../../services/fuxi/core/document/task-graph.ts';
import { loadsInto } from '../inputs/loads-into.ts';

/** Another run for the date would see the rows that it is about to replace, so `where id not in (from t)` would lose them. */
export const selfAppendProblems = ({ tasks }: Job): Problem[] =>
  Object.values(tasks).flatMap(({ name, load }) => {
    const readsOwn =
      load?.batch &&
      upstreamOf(tasks, name)
        .flatMap(sqlTablesOf)
        .some(([, source]) => loadsInto(source, [{ task: name, ...load }]).length > 0);
    const message = `can't be made from the table ${load?.table} itself, because another run for the date would read the rows that it replaces; use a "key" or a "partition" instead`;
    return readsOwn ? { path: `tasks.${name}.output.append`, message } : [];
  });
