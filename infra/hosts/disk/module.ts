import { systemClock } from '../../../services/base/clock.ts';
import { reserveOf, spaceForScratch } from '../../../services/base/disk-reserve.ts';
import { startLoop } from '../../../services/base/loop.ts';
import { measureDisk } from '../../../services/base/measure-disk.ts';
import { removeOldBlocks } from '../../prometheus/remove-old-blocks.ts';
import { limitLogs } from '../../supervisor/limit-logs.ts';
import type { AgentContext, AgentModule } from '../agent-context.ts';
import { STOP_MS_MAX } from '../host-processes.ts';
import { prometheusDataOf } from '../monitoring.ts';
import { ensureBallast } from './ballast.ts';

const CHECK_MS = 15_000;
/** A minute. A program that fills the disk is killed within seconds, and should not cost any history. */
const SHORT_CHECKS_MIN = 5;
/** The part of the reserve that logs may always keep, and metrics too. */
const HISTORY_SHARE = 1 / 8;

/** Keeps the ballast, and keeps logs and metrics from using up the disk's reserve. */
export const diskModule: AgentModule = (agent) => {
  const { dir } = agent.host.layout;
  const timing = { log: agent.log, signal: agent.signal, clock: systemClock, intervalMs: CHECK_MS };
  startLoop({ ...timing, name: 'disk.ballast', firstMs: 0, round: () => ensureBallast(dir) });
  let shortChecks = 0;
  const round = async (): Promise<void> => {
    shortChecks = spaceForScratch(await measureDisk(dir)) < 0 ? shortChecks + 1 : 0;
    if (shortChecks >= SHORT_CHECKS_MIN) await shortenHistory(agent);
  };
  startLoop({ ...timing, name: 'disk.reserve', round });
  return [];
};

async function shortenHistory({ host: { layout }, supervisor, log }: AgentContext): Promise<void> {
  const keptBytes = reserveOf(await measureDisk(layout.dir)) * HISTORY_SHARE;
  await limitLogs(layout.dir, keptBytes);
  const prometheus = supervisor.named('prometheus');
  if (!prometheus) return;
  const data = prometheusDataOf(layout);
  const disk = await measureDisk(data);
  const bytes = await removeOldBlocks(data, { wantedBytes: reserveOf(disk) - disk.freeBytes, keptBytes });
  if (bytes === 0) return;
  log.warn({ bytes }, 'metrics.removed_for_space');
  await prometheus.replace(prometheus.spec, STOP_MS_MAX);
}
