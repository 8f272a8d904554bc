import type { WorkflowHandle } from '@temporalio/client';
import type { RolloutProgress } from '../../../services/dayu/contract.ts';
import { showProgress } from '../../temporal/follow-workflow.ts';
import { LineDisplay, type ProgressDisplay } from '../../terminal/progress-display.ts';
import { formatMs } from '../../terminal/units.ts';
import { rolloutLine, rolloutPhase, rolloutTable } from './rollout-view.ts';

/** Shows a rollout until it has ended or the signal is aborted. Get its result from `handle.result()`. */
export async function watchRollout(handle: WorkflowHandle, signal?: AbortSignal): Promise<void> {
  const { stderr } = process;
  const display = stderr.isTTY ? tableDisplay(stderr) : new LineDisplay<RolloutProgress>(stderr, rolloutLine);
  await showProgress(handle, display, { signal });
}

/** Redraws a table in place. */
function tableDisplay(stream: NodeJS.WriteStream): ProgressDisplay<RolloutProgress> {
  let drawn = 0;
  const show = (progress: RolloutProgress): void => {
    const { application, version } = progress;
    const head = `${application} ${version}: ${rolloutPhase(progress)}, ${formatMs((progress.finishedAtMs ?? Date.now()) - progress.startedAtMs)}`;
    const lines = [head, ...rolloutTable(progress).split('\n')].map((line) =>
      line.length > stream.columns ? line.slice(0, stream.columns - 1) : line,
    );
    const eraseLines = drawn > 0 ? `\x1b[${drawn}A\x1b[0J` : '';
    stream.write(`${eraseLines}${lines.join('\n')}\n`);
    drawn = lines.length;
  };
  return { show, say: (text) => void stream.write(`${text}\n`), stop: () => {} };
}
