/**
 * Runs the `release` command of a Procfile in the files of a new version, before it is deployed. `push` is the request of `feitian app push`.
 */
import { ApplicationFailure, Context } from '@temporalio/activity';
import { type Push, releaseLogPath } from '../../services/ace/contract.ts';
import { shellCommand } from '../../services/ace/core/app-descriptor.ts';
import { inGroupOf } from '../../services/ace/core/command-task.ts';
import { releaseId, releaseJob } from '../../services/ace/core/release-job.ts';
import { packagePath } from '../../services/dayu/contract.ts';
import { resourceOf } from '../../services/kuafu/resource-contract.ts';
import { secretPermissions } from '../../services/secrets/contract.ts';
import { explainDayu } from '../dayu/failures.ts';
import { withHeartbeats } from '../heartbeats.ts';
import { commandEnvironment } from './command-environment.ts';
import { checkPusher } from './push-signature.ts';
import type { AceServices } from './services.ts';
import { signedIfNeeded } from './signed-if-needed.ts';

interface ReleaseRequest {
  push: Push;
  /** SHA-256 of the package. */
  digest: string;
}

/** Where the release command runs: in a job. Older versions planned it beside a running instance if the app had secrets. */
export type ReleasePlan = { job: object } | { instance: string; node: string };

/** Plans the job of the release command. It gets the app's secrets, so the pusher must be allowed to use them. */
export function createPlanRelease(services: AceServices) {
  return async function planRelease({ push, digest }: ReleaseRequest): Promise<ReleasePlan> {
    await checkPusher(services, push);
    const { app, cluster, version, user } = push;
    const command = push.release!;
    const current = await services.dayuMaster.application({ application: app }).catch((error) => {
      throw explainDayu(error);
    });
    const { descriptor } = current.releases.find((release) => release.version === version)!;
    const environment = commandEnvironment(current, descriptor);
    await checkPusher(services, push, ...secretPermissions(Object.values(environment.secrets), cluster));
    const job = releaseJob({ app, version, command, package: `pangu://${cluster}${packagePath(digest)}`, ...environment, user });
    return { job: signedIfNeeded(services, push, releaseId(push), inGroupOf(current.team, job)) };
  };
}

/** Only this many bytes from the end of the command's output are kept. */
const OUTPUT_BYTES_MAX = 1 << 20;
const UNPACK_AND_RUN = `cd "$(mktemp -d)" && trap 'rm -rf "$PWD"' EXIT && tar -xzf - && "$@" < /dev/null`;

/** Runs a release command that an older version has planned beside an instance. Its output may contain secrets, so it goes to Pangu. */
export function createReleaseBeside(services: AceServices) {
  return async function releaseBeside({
    push,
    digest,
    node,
    instance,
  }: ReleaseRequest & { instance: string; node: string }): Promise<void> {
    const { app: application, cluster, version } = push;
    await checkPusher(services, push, { operation: 'run', resource: resourceOf('dayu', cluster, application) });
    const command = push.release!;
    const program = ['/usr/bin/env', `FEITIAN_VERSION=${version}`, ...shellCommand(command)];
    const request = { application, instance, command: ['/bin/sh', '-c', UNPACK_AND_RUN, 'sh', ...program] };
    const call = services.dayuAgent(node).exec(request, { signal: Context.current().cancellationSignal });
    const sendPackage = async (): Promise<void> => {
      for await (const piece of services.pangu.createReadStream(packagePath(digest))) await call.send({}, piece as Buffer);
      call.end();
    };
    const code = await withHeartbeats(async () => {
      sendPackage().catch(() => {}); // sending fails if the command has already ended
      let output = Buffer.alloc(0);
      for await (const { attachment } of call) output = Buffer.concat([output.subarray(-OUTPUT_BYTES_MAX), attachment]);
      await services.pangu.writeFile(releaseLogPath(application), output, { parents: true });
      return (await call.reply).code;
    });
    if (code !== 0) throw failure(`the release failed: \`${command}\` ended with exit code ${code}. Correct it and push again`);
  };
}

const failure = (message: string): ApplicationFailure => ApplicationFailure.create({ nonRetryable: true, type: 'ReleaseFailed', message });
