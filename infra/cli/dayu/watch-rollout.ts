import type { WorkflowHandle } from '@temporalio/client';
import type { RolloutProgress } from '../../../services/dayu/contract.ts';
import { showProgress } from '../../temporal/follow-workflow.ts';
import { LinePicture, type Picture } from '../../terminal/picture.ts';
import { rolloutLine, rolloutPhase, rolloutTable } from './rollout-view.ts';
import { formatMs } from '../../terminal/units.ts';

/** Shows a rollout until it has ended or the signal is aborted. Get its result from `handle.result()`. */
export async function watchRollout(handle: WorkflowHandle, signal?: AbortSignal): Promise<void> {
  const { stderr } = process;
  const picture = stderr.isTTY ? tablePicture(stderr) : new LinePicture<RolloutProgress>(stderr, rolloutLine);
  await showProgress(handle, picture, { signal });
}

/** Redraws a table in place. */
function tablePicture(stream: NodeJS.WriteStream): Picture<RolloutProgress> {
  let drawn = 0;
  const show = (progress: RolloutProgress): void => {
    const { application, version } = progress;
    const head = `${application} ${version}: ${rolloutPhase(progress)}, ${formatMs((progress.finishedAtMs ?? Date.now()) - progress.startedAtMs)}`;
    const lines = [head, ...rolloutTable(progress).split('\n')].map((line) =>
      line.length > stream.columns ? line.slice(0, stream.columns - 1) : line,
    );
    const back = drawn > 0 ? `\x1b[${drawn}A\x1b[0J` : '';
    stream.write(`${back}${lines.join('\n')}\n`);
    drawn = lines.length;
  };
  return { show, say: (text) => void stream.write(`${text}\n`), stop: () => {} };
}
