/** The demo on a running cluster: a job with faults, the shop's story, and rollouts. Each step reports what it did and how long it took. */

import type { Client } from '@temporalio/client';
import { pageUrl } from '../../../services/base/page-links.ts';
import { FUXI_MASTER_SERVICE, TUBO_SERVICE } from '../../../services/fuxi/contract.ts';
import { fuxiMasterService } from '../../../services/fuxi/master-contract.ts';
import { tuboService } from '../../../services/fuxi/tubo-contract.ts';
import type { KuafuClient } from '../../../services/kuafu/contract.ts';
import { joinCluster } from '../../../services/nuwa/client.ts';
import { createPangu } from '../../../services/pangu/client.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import type { ClusterHandle } from '../../cluster/launch.ts';
import { commandIdentity } from '../../connect/identity.ts';
import { workflowRunUrl } from '../../connect/temporal.ts';
import { connectClient } from '../../temporal/connect.ts';
import { formatBytes, formatCount, formatMs, quantity } from '../../terminal/units.ts';
import { createJobDisplay, QUIET_DISPLAY } from '../fuxi/watch-job.ts';
import { type CountedWords, countWords } from './count-words.ts';
import { loseNodeInMidJob } from './lose-node.ts';
import type { DemoOptions } from './options.ts';
import { putTexts, type StoredTexts } from './put-texts.ts';
import { showRollouts, type WorkflowLinks } from './roll-out.ts';
import type { Screen } from './screen.ts';
import { tellShopStory } from './shop-story.ts';
import { slowDownNode } from './slow-node.ts';
import { showSubsystems } from './subsystems.ts';
import type { Texts } from './texts.ts';
import { readCounts, type WordCounts } from './top-words.ts';

const BOOKS = '/books';
const TOP_WORDS = 10;
const SERVICE_NODES = 3;

export interface DemoContext {
  options: DemoOptions;
  screen: Screen;
  texts: Texts;
  cluster: ClusterHandle;
  /** Duration of the previous steps in milliseconds, by name. */
  phases: Record<string, number>;
  signal: AbortSignal;
}

export async function runDemo(context: DemoContext): Promise<void> {
  const { options, screen, texts, cluster, phases, signal } = context;
  const { info } = cluster;
  const [client, connection] = await Promise.all([
    connectClient(info.temporal),
    commandIdentity(info).then((identity) => joinCluster({ cluster: info.name, nuwa: info.nuwa.kuafu, creator: 'demo', identity })),
  ]);
  const pangu = createPangu({ cluster: info.name, kuafu: connection.kuafu, nuwa: connection.nuwa });
  try {
    const stored = await timed(phases, 'put', () => putTexts(pangu, BOOKS, texts, signal));
    screen.done(
      `text in ${BOOKS}`,
      phases.put!,
      `${formatBytes(stored.bytes)} in ${stored.files} ${stored.files === 1 ? 'file' : 'files'}, 3 replicas each`,
    );

    screen.title('Counting words');
    const { counted, web, killedNode } = await countWithFaults(context, client, connection.kuafu);
    await showAnswer(context, pangu, stored, counted, web);
    await countAgain(context, client, pangu, stored);

    const isWholeDemo = options.files.length === 0;
    const hasShop = isWholeDemo && (await tellShopStory(context));
    const hasRollouts = isWholeDemo || options.tour;
    const links: WorkflowLinks = web ? { 'word count': web } : {};
    if (hasRollouts) {
      const liveNodes = info.nodes.map(({ id }) => id).filter((id) => id !== killedNode);
      const nodes = liveNodes.slice(0, SERVICE_NODES);
      const { nuwa, kuafu } = connection;
      Object.assign(links, await showRollouts({ info, screen, client, pangu, signal, nuwa, kuafu, nodes }));
    }
    if (options.keep || options.tour) showLinks(context, links);
    showSubsystems(screen, { hasKilledNode: killedNode !== undefined, hasShop, hasRollouts });
  } finally {
    await pangu.close();
    await connection.leave();
    await client.connection.close();
  }
}

async function countWithFaults(
  { options, screen, cluster, signal }: DemoContext,
  client: Client,
  kuafu: KuafuClient,
): Promise<{ counted: CountedWords; web: string | undefined; killedNode: string | undefined }> {
  const { info } = cluster;
  const hasFaults = options.files.length === 0;
  const slowNode = info.nodes.at(-1)!.id;
  const display = createJobDisplay(process.stdout);
  const warn = (text: string): void => display.say(screen.warning(text));
  const nodeKiller = loseNodeInMidJob({
    fuxiMaster: kuafu.service(fuxiMasterService, `nuwa://${info.name}/${FUXI_MASTER_SERVICE}/`),
    spared: slowNode,
    hold: (node) => cluster.holdNode(node),
    onLost: (node) => warn(`${node} was killed, with all its processes`),
  });
  const ended = new AbortController();
  const tubo = kuafu.service(tuboService, `nuwa://${info.name}/${TUBO_SERVICE}/${slowNode}`);
  const slowing = hasFaults && slowDownNode(tubo, ended.signal, () => warn(`${slowNode} is slow: its attempt gets almost no CPU time`));
  let web: string | undefined;
  const counting = countWords({
    client,
    signal,
    display,
    onStart: ({ id, runId }) => {
      web = workflowRunUrl(info, id, runId);
      screen.fact('job', id);
      if (info.pages) screen.fact('page', pageUrl('job', { id }, info.pages));
    },
    onProgress: hasFaults || options.killNode ? nodeKiller.onProgress : () => {},
  });
  const [counted] = await Promise.all([counting.finally(() => ended.abort()), slowing]);
  const killedNode = await nodeKiller.lost();
  if (!killedNode && options.killNode) throw new Error('the job ended before a node could be killed');
  return { counted, web, killedNode };
}

async function countAgain({ screen, signal }: DemoContext, client: Client, pangu: PanguClient, stored: StoredTexts): Promise<void> {
  screen.title('The same job again');
  const { result, progress } = await countWords({
    client,
    signal,
    display: { ...QUIET_DISPLAY, say: () => {} },
    onStart: () => {},
    onProgress: () => {},
  });
  for (const note of progress.notes ?? []) screen.line(`  ${note}`);
  screen.fact('time', formatMs(progress.finishedAtMs! - progress.startedAtMs));
  check(screen, stored, await readCounts(pangu, result.outputs[0]!.directory, 1));
}

async function showAnswer(
  { screen, phases }: DemoContext,
  pangu: PanguClient,
  stored: StoredTexts,
  { result, progress }: CountedWords,
  web: string | undefined,
): Promise<void> {
  const { map, reduce } = progress.tasks;
  phases.plan = progress.planMs ?? 0;
  phases.map = (map?.finishedAtMs ?? 0) - (map?.startedAtMs ?? 0);
  phases.reduce = (reduce?.finishedAtMs ?? 0) - (reduce?.startedAtMs ?? 0);
  phases.publish = progress.publishMs ?? 0;

  const output = result.outputs[0]!;
  const counts = await readCounts(pangu, output.directory, TOP_WORDS);
  screen.title(`The ${counts.top.length} most frequent of ${formatCount(counts.distinct)} words`);
  const width = formatCount(counts.top[0]?.count ?? 0).length;
  for (const { word, count } of counts.top) screen.line(`  ${formatCount(count).padStart(width)}  ${word}`);

  screen.title('Done');
  const total = (count: 'failedAttempts' | 'backups' | 'rerun'): number => (map?.[count] ?? 0) + (reduce?.[count] ?? 0);
  if (total('failedAttempts') > 0) screen.fact('retried', quantity(total('failedAttempts'), 'failed attempt'));
  if (total('backups') > 0) screen.fact('started', quantity(total('backups'), 'backup attempt'));
  if (total('rerun') > 0) screen.fact('recovered', `${quantity(total('rerun'), 'lost output')}, computed again`);
  screen.fact('output', `${output.directory} (${counts.files} files, ${formatBytes(counts.bytes)})`);
  if (web) screen.fact('web UI', web);
  screen.fact(
    'time',
    Object.entries(phases)
      .map(([phase, ms]) => `${phase} ${formatMs(ms)}`)
      .join(' · '),
  );
  check(screen, stored, counts);
}

function check(screen: Screen, stored: StoredTexts, counts: WordCounts): void {
  if (counts.words !== stored.words)
    throw new Error(
      `the answer is wrong: the text has ${formatCount(stored.words)} words, but the job counted ${formatCount(counts.words)}`,
    );
  screen.fact('checked', `${formatCount(stored.words)} words, equal to a direct count`);
}

function showLinks({ screen, options, cluster: { info } }: DemoContext, workflows: WorkflowLinks): void {
  screen.title(options.keep ? 'Where to look' : 'Where to look, with `npm run demo -- --keep`');
  for (const [what, address] of Object.entries(workflows)) screen.line(`  ${what.padEnd(18)} ${address}`);
  screen.line(`  ${'Prometheus'.padEnd(18)} ${info.prometheus ?? 'not found on PATH; see docs/operations.md'}`);
  const grafana = info.grafana ?? `not found on PATH; \`npx feitian dashboards --push URL\` loads the dashboards into one that runs`;
  screen.line(`  ${'Grafana'.padEnd(18)} ${grafana}`);
}

export async function timed<T>(phases: Record<string, number>, phase: string, work: () => Promise<T>): Promise<T> {
  const startedMs = performance.now();
  try {
    return await work();
  } finally {
    phases[phase] = performance.now() - startedMs;
  }
}
