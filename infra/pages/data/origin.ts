/** The program and the checks of the task that has published an output, from the document of its run. */
import { pageUrl } from '../../../services/base/page-links.ts';
import { quantity } from '../../../services/base/units.ts';
import { checksOfSpec } from '../../../services/fuxi/core/document/checks.ts';
import type { TaskSpec } from '../../../services/fuxi/core/document/document-schema.ts';
import { withQueryFiles } from '../../../services/fuxi/core/document/query-files.ts';
import { describeTests } from '../../../services/fuxi/core/job-master/built-tables.ts';
import type { LineageRecord } from '../../../services/lineage/contract.ts';
import type { CheckCounts } from '../../../services/shennong/jobs-contract.ts';
import { workflowInputOf } from '../../temporal/running-workflows.ts';
import type { Viewer } from '../contract.ts';
import { type Content, html } from '../html.ts';
import { badge, heading, hint, lines, link, scrolling, textBlock, warning } from '../widgets.ts';

/** @param counts of the task's last run, which may have failed */
export async function describeOrigin({ client }: Viewer, record: LineageRecord, counts: CheckCounts | undefined): Promise<Content> {
  const given = await workflowInputOf(client, record).catch(() => undefined);
  const { tasks = {} } = (withQueryFiles(given).document ?? {}) as { tasks?: Record<string, TaskSpec> };
  const task = Object.hasOwn(tasks, record.task) ? tasks[record.task] : undefined;
  if (!task) return hint("Its program and its checks are unknown, because the run's document has expired, or you may not read it.");
  const { sql, ...others } = (task.run ?? { mirror: task.input }) as Record<string, unknown>;
  const program =
    typeof sql === 'string'
      ? sql.trim()
      : Object.entries(others)
          .map(([kind, value]) => `${kind}: ${textOf(value)}`)
          .join('\n');
  const { warn = {}, ...required } = checksOfSpec(task) ?? {};
  const isCurrent = counts !== undefined && counts.failed === 0;
  const warnBadge = isCurrent && counts.warned === 0 ? badge('done', 'passed') : badge('unknown', 'only warns');
  // A job publishes nothing unless all of its checks pass, except those that warn.
  const checks = [
    ...describeChecks(required).map((each) => html`${badge('done', 'passed')} <code>${each}</code>`),
    ...describeChecks(warn).map((each) => html`${warnBadge} <code>${each}</code>`),
  ];
  // Without checks in the document, the counts are those of the table's own tests.
  const tests = checks.length === 0 && describeTests(counts);
  const runUrl = pageUrl('job', { id: record.workflowId, run: record.runId });
  return [
    heading(typeof sql === 'string' ? 'Query' : 'Program'),
    scrolling('Program', textBlock(program)),
    heading('Checks'),
    counts &&
      counts.failed > 0 &&
      warning(
        `A later run has failed ${quantity(counts.failed, 'check')}, and was not published. The results below are those of the present rows.`,
      ),
    isCurrent &&
      counts.warned > 0 &&
      html`<p class="warning">${quantity(counts.warned, 'check')} gave a warning in ${link(runUrl, 'its run')}.</p>`,
    tests && hint(`The tests of this table in its last run: ${tests}.`),
    checks.length > 0 ? lines(checks) : !tests && hint(`The task ${record.task} has no checks.`),
  ];
}

const describeChecks = (checks: object): string[] =>
  Object.entries(checks).flatMap(([kind, value]) =>
    (kind === 'sql' ? [value].flat() : [[value].flat().map(textOf).join(', ')]).map((each) => `${kind}: ${each}`),
  );

const textOf = (value: unknown): string => (typeof value === 'string' ? value : JSON.stringify(value));
