import type { StageProgress } from '../../../services/odps/contract.ts';
import { createPicture } from '../../terminal/picture.ts';

export interface StagesPicture {
  show(stages: readonly StageProgress[]): void;
  /** Leaves the last progress on the screen. */
  stop(): void;
}

/** Draws the stages of a large query on a terminal, while it runs. */
export function stagesPicture(stream: NodeJS.WriteStream = process.stderr): StagesPicture {
  if (!stream.isTTY) return { show: () => {}, stop: () => {} };
  const startedAtMs = Date.now();
  const picture = createPicture<{ startedAtMs: number; stages: readonly StageProgress[] }>(
    stream,
    () => '',
    ({ stages }) =>
      Object.fromEntries(
        stages.map(({ name, done, instances }) => [name, { label: name, share: done / instances, figures: `${done} of ${instances}` }]),
      ),
  );
  return { show: (stages) => picture.show({ startedAtMs, stages }), stop: () => picture.stop() };
}
