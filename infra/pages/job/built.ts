import { describeBuilt, describeState, describeTests, shownTables } from '../../../services/fuxi/core/job-master/built-tables.ts';
import type { BuiltTable } from '../../../services/fuxi/progress-contract.ts';
import { formatCount, formatMs } from '../../terminal/units.ts';
import type { Viewer } from '../contract.ts';
import { dataLink } from '../data/links.ts';
import type { Content } from '../html.ts';
import { badge, heading, hint, table } from '../widgets.ts';
import type { Run } from './run.ts';

const SHOWN_MAX = 1_000;
const TITLES = ['Name', 'Kind', 'State', 'Rows', 'Tests', 'Time'];
const BADGES = { waiting: 'waiting', running: 'running', built: 'done', failed: 'failed', skipped: 'skipped', tested: 'done' } as const;

/** The tables and views of each task that builds several. */
export async function renderBuilt(_: Viewer, { overview }: Run): Promise<Content> {
  const { progress } = (await overview()) ?? {};
  return Object.entries(progress?.built ?? {}).map(([task, tables]) => {
    const { shown, more } = shownTables(tables, SHOWN_MAX);
    const title = `Tables of ${task}`;
    return [heading(title), hint(describeBuilt(tables)), table(title, TITLES, shown.map(cellsOf)), more && hint(more)];
  });
}

function cellsOf(built: BuiltTable): Content[] {
  const { kind, state, rows, tests, ms } = built;
  return [
    dataLink(built.table),
    kind,
    badge(BADGES[state], describeState(built)),
    rows !== undefined && formatCount(rows),
    tests && badge(tests.failed ? 'failed' : tests.warned ? 'stale' : 'done', describeTests(tests)),
    ms !== undefined && formatMs(ms),
  ];
}
