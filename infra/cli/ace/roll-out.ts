/** Starts and follows the Dayu rollout of a web app, with timings and failure advice that suit apps. */
import type { Client, WorkflowHandle } from '@temporalio/client';
import type { RolloutDocument, RolloutResult } from '../../../services/dayu/contract.ts';
import { describeFailure, explainFailure } from '../../temporal/failure.ts';
import { startRollout } from '../../temporal/start-rollout.ts';
import { newRolloutId, type RolloutFlags, rolloutDocument } from '../dayu/rollout-document.ts';
import { watchRollout } from '../dayu/watch-rollout.ts';

/** How long a new version must stay healthy. Long enough to notice an app that exits soon after its start, for example for a missing variable. */
const BAKE_MS = 3_000;
/** Large apps need longer than Dayu's default for their start. */
const HEALTHY_WITHIN_MS = 60_000;

/** Advice for a failed rollout, chosen by the first pattern that matches its message. */
const ADVICE: readonly [RegExp, (app: string) => string][] = [
  [
    /(?:StartFailed|Unhealthy): .* ended with exit code 0$/m,
    (app) =>
      `Processes of an app must go on running. Take a command that ends out of the Procfile, and run it with: feitian dayu exec ${app} -- COMMAND`,
  ],
  [/StartFailed: /, (app) => `If it needs a variable, set it with: feitian app env ${app} NAME=VALUE. Or correct it and push again`],
  [
    /Unhealthy: web\b.*(GET \S+ (answered|got no answer)|it answers worse)/,
    (app) =>
      `If it needs a variable or a database, use feitian app env ${app} NAME=VALUE or feitian app bind. If these answers are expected, push with --health /ANOTHER-PAGE, --health default or --health none`,
  ],
  [/its answers could not be judged/, () => 'The cluster is at fault, not the app. See: feitian health. Then try again'],
  [/Unhealthy: web\b/, () => 'An app must accept connections at the port in the variable PORT. Correct it and push again'],
];

export const appRollout = (app: string, version: string, flags: RolloutFlags): RolloutDocument =>
  rolloutDocument(app, version, { bake: BAKE_MS, healthyWithin: HEALTHY_WITHIN_MS, ...flags });

/** Rolls out a version of an app with the latest configuration, and shows the progress. */
export async function rollOutApp(client: Client, app: string, version: string, flags: RolloutFlags): Promise<void> {
  await followAppRollout(await startRollout(client, newRolloutId(app), appRollout(app, version, flags)), app);
}

/** Shows a rollout until it ends or the signal aborts. Throws, with advice, if it did not succeed. */
export async function followAppRollout(handle: WorkflowHandle, app: string, signal?: AbortSignal): Promise<void> {
  await watchRollout(handle, signal);
  if (signal?.aborted) return;
  const result = (await handle.result().catch((error) => {
    const why = describeFailure(explainFailure(error));
    const hint = ADVICE.find(([pattern]) => pattern.test(why))?.[1];
    throw new Error(hint ? `${why}\n${hint(app)}` : why);
  })) as RolloutResult;
  if (result.outcome !== 'done' && result.outcome !== 'unchanged')
    throw new Error(`${result.outcome}${result.reason ? `: ${result.reason}` : ''}`);
}
