/** How long the largest pages take to open in Chromium. `--scale` is the number of instances in each of the large job's 100 tasks. */
import { shennongOf } from '../../infra/connect/shennong.ts';
import { inParallel } from '../../services/base/in-parallel.ts';
import { type PageName, type PageQuery, pageUrl } from '../../services/base/page-links.ts';
import { dateOf } from '../../services/base/timetable.ts';
import { HOUR_MS } from '../../services/base/units.ts';
import { openCluster, resultOf, type TestCluster } from '../helpers/cluster.ts';
import { WebUi } from '../helpers/web-ui.ts';
import type { BenchOptions, Row } from './main.ts';

export async function run({ quick, scale = quick ? 10 : 1_000, only = 'log,year,job', say }: BenchOptions): Promise<Row[]> {
  const cluster = await openCluster({ nodes: 2 });
  const { pages } = cluster.cluster.info;
  const ui = await WebUi.open(pages!);
  const rows: Row[] = [];
  const measure = async (what: string, name: PageName, query: PageQuery, selector: string): Promise<void> => {
    const figures: Row['figures'] = {};
    for (const visit of ['first', 'second']) {
      const startMs = performance.now();
      await ui.page.goto(pageUrl(name, query, pages));
      await ui.page.locator(selector).first().waitFor();
      figures[`${visit} visit, ms`] = Math.round(performance.now() - startMs);
      await ui.page.locator('[aria-busy=true]').first().waitFor({ state: 'detached' });
      figures[`${visit}, all sections`] = Math.round(performance.now() - startMs);
    }
    say(`${what}: ${JSON.stringify(figures)}`);
    rows.push({ what, figures });
    await ui.page.goto('about:blank');
  };
  try {
    await ui.page.goto(pageUrl('calendar', {}, pages));
    if (only.includes('log')) {
      const command = ['sh', '-c', 'seq -f "this is line %018.0f" 524288 >&2'];
      await resultOf(await cluster.submit({ name: 'log', tasks: { write: { run: { command } } } }, 'log'));
      await measure('a log of 16 MiB', 'job', { id: 'log' }, '.log');
      await measure('a search in it', 'job', { id: 'log', search: '524000' }, 'mark');
    }
    if (only.includes('year')) {
      await recordYear(cluster);
      await measure('a year of hourly runs', 'calendar', { job: 'hourly' }, '.days a');
    }
    if (only.includes('job')) {
      await resultOf(await cluster.submit(largeJob(scale), 'large'));
      await measure(`100 tasks, ${100 * scale} instances`, 'job', { id: 'large' }, '.graph');
      await measure('the attempts of one of them', 'job', { id: 'large', task: 't50' }, '.timeline');
    }
    return rows;
  } finally {
    await Promise.all([ui.close(), cluster.stop()]);
  }
}

/** These runs are only records, without outputs. */
async function recordYear({ cluster, nuwa, kuafu }: TestCluster): Promise<void> {
  const shennong = shennongOf({ cluster: cluster.info, nuwa, kuafu });
  const hours = Array.from({ length: 8_760 }, (_, i) => (Math.floor(Date.now() / HOUR_MS) - i) * HOUR_MS);
  const job = { name: 'hourly', user: 'default', quotaGroup: 'default', schedule: '0 * * * *', isDated: true, isStep: false };
  await inParallel(hours, 8, async (ms) => {
    const date = dateOf(ms);
    await shennong.recordJob({
      ...job,
      workflowId: `hourly-${date}`,
      runId: `${ms}`,
      date,
      outcome: 'done',
      startedAtMs: ms,
      atMs: ms + 9_000,
    });
  });
}

function largeJob(instances: number): object {
  const task = (i: number) => [
    `t${i}`,
    { run: { module: 'idle.ts#idle' }, instances, backup: { enabled: false }, ...(i >= 4 && { needs: [`t${i - 4}`, `t${i - 3}`] }) },
  ];
  return {
    name: 'large',
    files: { 'idle.ts': 'export const idle = { run() {} };' },
    tasks: Object.fromEntries(Array.from({ length: 100 }, (_, i) => task(i))),
  };
}
