/** `npm run pictures`: runs jobs on a cluster of its own, and saves screenshots of their pages in docs/pictures. Needs Chromium and Python. */
import { fileURLToPath } from 'node:url';
import { pageUrl } from '../../services/base/page-links.ts';
import { openCluster } from '../helpers/cluster.ts';
import { WebUi } from '../helpers/web-ui.ts';
import { runModels } from './run-models.ts';
import { MONTH, runShop } from './run-shop.ts';

const PICTURES = [
  ['job', 'job', { id: 'sales' }, 'light', '#graph', '#attempts'],
  ['calendar', 'calendar', { job: 'orders', day: `${MONTH}-03` }, 'dark', '#day', '#months'],
  ['catalogue', 'data', {}, 'light', '#controls', '#tables'],
] as const;

const cluster = await openCluster({ cpuPerNode: 1 });
const { pages } = cluster.cluster.info;
const ui = await WebUi.open(pages!);
try {
  await runShop(cluster);
  await runModels(cluster);
  await ui.page.setViewportSize({ width: 1280, height: 800 });
  for (const [name, page, query, colorScheme, firstSection, lastSection] of PICTURES) {
    await ui.page.emulateMedia({ colorScheme });
    await ui.page.goto(pageUrl(page, query, pages));
    await ui.page.locator('[aria-busy=true]').first().waitFor({ state: 'detached' });
    const top = (await ui.page.locator(firstSection).boundingBox())!.y - 10;
    const { y, height } = (await ui.page.locator(lastSection).boundingBox())!;
    const path = fileURLToPath(new URL(`../../docs/pictures/${name}.png`, import.meta.url));
    await ui.page.screenshot({ path, fullPage: true, clip: { x: 22, y: top, width: 1236, height: y + height + 10 - top } });
    console.log(path);
  }
} finally {
  await Promise.all([ui.close(), cluster.stop()]);
}
