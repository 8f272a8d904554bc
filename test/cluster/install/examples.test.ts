/** The README's commands, and the projects of `job init --example`, print what their pages show. */
import { mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { parse } from 'yaml';
import { Page } from '../../helpers/page.ts';
import { feitian } from '../../infra/feitian.ts';
import { ROOT } from '../../runner/paths.ts';

const LONG = { timeout: 1_200_000 };
let place: string;
beforeEach(async () => {
  place = await mkdtemp(join(tmpdir(), 'feitian-test-example-'));
});
afterEach(async () => {
  await feitian(['down', '--delete-data', '--dir', join(place, '.feitian')]);
  await rm(place, { recursive: true, force: true });
});

async function openExample(name: string): Promise<Page> {
  const page = await Page.open(`../infra/cli/fuxi/job-templates/${name}/README.md`, place);
  const { code, output } = await page.type(`npx feitian job init --example ${name} && npx feitian up --nodes 1 --together --no-monitoring`);
  expect(code, output).toBe(0);
  return page;
}

it('README.md', LONG, async () => {
  // As in a checkout.
  for (const name of ['infra', 'node_modules']) await symlink(join(ROOT, name), join(place, name));
  const page = await Page.open('../README.md', place);
  await page.follow(['Use it', 'Mirror, try, apply, undo', 'A rollout that takes itself back']);
});

it('shop', LONG, async () => (await openExample('shop')).follow());

it('embeddings', LONG, async () => {
  const page = await openExample('embeddings');
  // Tasks don't inherit the variables with which this computer reaches the hub.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => /^(HF_HUB_|HF_ENDPOINT$|SSL_CERT_FILE$)/.test(name)));
  for (const [file, task] of Object.entries({ 'job.yaml': 'vectors', 'search.yaml': 'question' })) {
    const document = parse(await readFile(join(place, file), 'utf8'));
    document.tasks[task].env = env;
    await writeFile(join(place, file), JSON.stringify(document));
  }
  await page.follow();
});

it('approval', LONG, async () => {
  const page = await openExample('approval');
  const approve = async () => (await page.type(page.blocks('Approve them', 'sh')[0]!)).output;
  await Promise.all([page.follow(['Compute the prices']), expect.poll(approve, { ...LONG, interval: 2_000 }).toContain('approved')]);
  await page.follow(['Roll them out']);
});
