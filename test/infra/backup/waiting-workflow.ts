import { condition, defineQuery, defineSignal, setHandler } from '@temporalio/workflow';

export async function waiting(): Promise<void> {
  let isEnded = false;
  setHandler(defineQuery('isWaiting'), () => !isEnded);
  setHandler(defineSignal('end'), () => {
    isEnded = true;
  });
  await condition(() => isEnded);
}
