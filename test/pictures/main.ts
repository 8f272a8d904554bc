/** `npm run pictures`: runs jobs on a cluster of its own, and saves screenshots in docs/pictures. Needs Chromium and Python. */
import { fileURLToPath } from 'node:url';
import { pageUrl } from '../../services/base/page-links.ts';
import { openCluster } from '../helpers/cluster.ts';
import { WebUi } from '../helpers/web-ui.ts';
import { FAULTS_JOB, runFaults } from './run-faults.ts';
import { runModels } from './run-models.ts';
import { MONTH, runShop } from './run-shop.ts';

const cluster = await openCluster({ cpuPerNode: 1 });
const { pages, temporal } = cluster.cluster.info;
const ui = await WebUi.open(temporal.ui!);
try {
  await runShop(cluster);
  await runModels(cluster);
  await ui.page.setViewportSize({ width: 1280, height: 800 });
  await savePage('job', pageUrl('job', { id: 'sales' }, pages), 'light', '#graph', '#attempts');
  await savePage('calendar', pageUrl('calendar', { job: 'orders', day: `${MONTH}-03` }, pages), 'dark', '#day', '#months');
  await savePage('catalogue', pageUrl('data', {}, pages), 'light', '#controls', '#tables');

  await runFaults(cluster);
  await savePage('faults', pageUrl('job', { id: FAULTS_JOB }, pages), 'light', '#attempts', '#attempts');
  await ui.page.setViewportSize({ width: 1600, height: 660 });
  await ui.shows(FAULTS_JOB, 'User Metadata', 'backups');
  await ui.page.waitForTimeout(3_000); // The details are drawn again after their first load.
  await save('web-ui');
} finally {
  await Promise.all([ui.close(), cluster.stop()]);
}

async function savePage(name: string, url: string, colorScheme: 'light' | 'dark', firstSection: string, lastSection: string) {
  await ui.page.emulateMedia({ colorScheme });
  await ui.page.goto(url);
  await ui.page.locator('[aria-busy=true]').first().waitFor({ state: 'detached' });
  const top = (await ui.page.locator(firstSection).boundingBox())!.y - 10;
  const { y, height } = (await ui.page.locator(lastSection).boundingBox())!;
  await save(name, { fullPage: true, clip: { x: 22, y: top, width: 1236, height: y + height + 10 - top } });
}

async function save(name: string, options = {}) {
  const path = fileURLToPath(new URL(`../../docs/pictures/${name}.png`, import.meta.url));
  await ui.page.screenshot({ path, ...options });
  console.log(path);
}
