/** The demo: starts a cluster, stores text, runs a job and checks its result. Each step reports what it did and how long it took. */

import { FUXI_MASTER_SERVICE } from '../../services/fuxi/contract.ts';
import { fuxiMasterService } from '../../services/fuxi/master-contract.ts';
import { joinCluster } from '../../services/nuwa/client.ts';
import { createPangu } from '../../services/pangu/client.ts';
import type { PanguClient } from '../../services/pangu/contract.ts';
import { createJobDisplay } from '../cli/fuxi/watch-job.ts';
import type { ClusterHandle } from '../cluster/launch.ts';
import { commandIdentity } from '../connect/identity.ts';
import { workflowRunUrl } from '../connect/temporal.ts';
import { connectClient } from '../temporal/connect.ts';
import { formatBytes, formatCount, formatMs } from '../terminal/units.ts';
import { type CountedWords, countWords } from './count-words.ts';
import { loseNodeInMidJob } from './lose-node.ts';
import type { DemoOptions } from './options.ts';
import { putTexts, type StoredTexts } from './put-texts.ts';
import type { Screen } from './screen.ts';
import type { Texts } from './texts.ts';
import { readCounts } from './top-words.ts';
import { runTour, type TourLinks } from './tour.ts';

const BOOKS = '/books';
const TOP_WORDS = 20;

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
    const fuxiMaster = connection.kuafu.service(fuxiMasterService, `nuwa://${info.name}/${FUXI_MASTER_SERVICE}/`);
    const display = createJobDisplay(process.stdout);
    const nodeKiller = loseNodeInMidJob({
      fuxiMaster,
      hold: (node) => cluster.holdNode(node),
      onLost: (node, { tasks: { map } }) =>
        display.say(
          screen.warning(`${node} was killed, with all its processes, when ${map!.done} of ${map!.instances} instances of map were done`),
        ),
    });
    let web: string | undefined;
    const counted = await countWords({
      client,
      signal,
      display,
      onStart: ({ id, runId }) => {
        web = workflowRunUrl(info, id, runId);
        screen.fact('job', id);
        if (web) screen.fact('web UI', web);
      },
      onProgress: options.killNode ? nodeKiller.onProgress : () => {},
    });
    if (options.killNode && !(await nodeKiller.lost())) throw new Error('the job ended before a node could be killed');
    await showAnswer(context, pangu, stored, counted, web);
    if (!options.tour) return;
    const links = await runTour({ info, screen, client, pangu, signal, nuwa: connection.nuwa, kuafu: connection.kuafu });
    showLinks(context, { ...(web ? { 'word count': web } : {}), ...links });
  } finally {
    await pangu.close();
    await connection.leave();
    await client.connection.close();
  }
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
  const failed = [map, reduce].reduce((sum, task) => sum + (task?.failedAttempts ?? 0), 0);
  const again = [map, reduce].reduce((sum, task) => sum + (task?.rerun ?? 0), 0);
  if (failed + again > 0)
    screen.fact('recovered', `${failed} failed attempts were repeated on other nodes; ${again} lost outputs were computed again`);
  screen.fact('output', `${output.directory} (${counts.files} files, ${formatBytes(counts.bytes)})`);
  if (web) screen.fact('web UI', web);
  screen.fact(
    'time',
    Object.entries(phases)
      .map(([phase, ms]) => `${phase} ${formatMs(ms)}`)
      .join(' · '),
  );
  if (counts.words !== stored.words)
    throw new Error(
      `the answer is wrong: the text has ${formatCount(stored.words)} words, but the job counted ${formatCount(counts.words)}`,
    );
  screen.fact('checked', `${formatCount(stored.words)} words, equal`);
}

function showLinks({ screen, options, cluster: { info } }: DemoContext, workflows: TourLinks): void {
  screen.title(options.keep ? 'Where to look' : 'Where to look, with `npm run demo -- --tour --keep`');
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
