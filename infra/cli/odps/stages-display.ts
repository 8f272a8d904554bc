import type { StageProgress } from '../../../services/odps/contract.ts';
import { createDisplay } from '../../terminal/progress-display.ts';

export interface StagesDisplay {
  show(stages: readonly StageProgress[]): void;
  /** Leaves the last progress on the screen. */
  stop(): void;
}

/** For `feitian sql`: draws a progress bar for each stage of a large query while it runs. Does nothing without a terminal. */
export function createStagesDisplay(stream: NodeJS.WriteStream = process.stderr): StagesDisplay {
  if (!stream.isTTY) return { show: () => {}, stop: () => {} };
  const startedAtMs = Date.now();
  const display = createDisplay<{ startedAtMs: number; stages: readonly StageProgress[] }>(
    stream,
    () => '',
    ({ stages }) =>
      Object.fromEntries(
        stages.map(({ name, done, instances }) => [name, { label: name, share: done / instances, figures: `${done} of ${instances}` }]),
      ),
  );
  return { show: (stages) => display.show({ startedAtMs, stages }), stop: () => display.stop() };
}
