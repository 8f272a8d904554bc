import { collectOnScrape, createMetrics } from '../../base/metrics.ts';
import type { Instance } from '../agent-contract.ts';
import { DAYU_AGENT_METRICS } from '../metrics.ts';
import { memoryOfGroups } from './memory-use.ts';
import { withProcessorTime } from './processor-time.ts';

/** Exports the CPU time and memory of each instance as metrics, measured at scrape time. @returns a function that stops it */
export function reportResourceUse(list: () => readonly Instance[]): () => void {
  const metrics = createMetrics(DAYU_AGENT_METRICS);
  const labelsOf = ({ application, role, number = 1 }: Instance) => ({ application, service: role, number });
  const stops = [
    collectOnScrape(metrics.processorSeconds, async () =>
      (await withProcessorTime(list())).flatMap((instance) =>
        instance.processorSeconds === undefined ? [] : [{ labels: labelsOf(instance), value: instance.processorSeconds }],
      ),
    ),
    collectOnScrape(metrics.memoryBytes, async () => {
      const running = list().flatMap((instance) => (instance.pid === undefined ? [] : [{ labels: labelsOf(instance), pid: instance.pid }]));
      const used = await memoryOfGroups(running.map(({ pid }) => pid));
      return running.map(({ labels, pid }) => ({ labels, value: used.get(pid)! * 2 ** 20 }));
    }),
  ];
  return () => {
    for (const stop of stops) stop();
  };
}
