/** Where the time of one step of a chain goes, from the job's history and the CPU time of the cluster's processes. */
import type { BatchResult } from '../../../services/fuxi/batch-contract.ts';
import { resultOf, type TestCluster } from '../../helpers/cluster.ts';
import type { Row } from '../main.ts';
import { median } from '../nuwa/rounds.ts';
import { figuresOf, msByPart } from '../parts-of-cluster.ts';

type Handle = Awaited<ReturnType<TestCluster['submit']>>;
type Event = NonNullable<Awaited<ReturnType<Handle['fetchHistory']>>['events']>[number];

export async function measureTimeline(cluster: TestCluster, what: string, document: { tasks: object }): Promise<Row> {
  await resultOf(await cluster.submit(document));
  let handle!: Handle;
  const used = await msByPart(cluster, Object.keys(document.tasks).length, async () => resultOf((handle = await cluster.submit(document))));
  const [first, ...steps] = stepsOf((await handle.fetchHistory()).events!);
  const medians = Object.keys(steps[0]!).map((part): [string, number] => [part, median(steps.map((step) => step[part] ?? 0))]);
  const figures = { ...figuresOf('ms, median', medians), ...figuresOf('ms of the first step', Object.entries(first!)) };
  return { what: `a step of a chain of ${what}`, figures: { ...figures, ...figuresOf('processor ms', used) } };
}

/** Only one thing happens at a time in a chain, so the time since the previous event belongs to the event that ends it. */
function stepsOf(events: readonly Event[]): Record<string, number>[] {
  const steps: Record<string, number>[] = [{}];
  const add = (part: string, ms: number): void => {
    steps.at(-1)![part] = (steps.at(-1)![part] ?? 0) + ms;
  };
  for (const [i, event] of events.entries()) {
    const ms = msOf(event) - msOf(events[i - 1] ?? event);
    const completed = event.activityTaskCompletedEventAttributes;
    const activity = completed && events[Number(completed.scheduledEventId) - 1]!.activityTaskScheduledEventAttributes!.activityType!.name;
    if (activity === 'runBatch') {
      const { results }: BatchResult = JSON.parse(Buffer.from(completed!.result!.payloads![0]!.data!).toString());
      add('the attempt, with its input and output', results[0]!.ms);
      add("Tubo's part of the activity", ms - results[0]!.ms);
      steps.push({});
    } else
      add(activity ?? (event.workflowTaskCompletedEventAttributes ? 'workflow tasks, with local activities' : "Temporal's queues"), ms);
  }
  return steps.slice(0, -1);
}

const msOf = ({ eventTime }: Event): number => Number(eventTime!.seconds) * 1_000 + eventTime!.nanos! / 1e6;
