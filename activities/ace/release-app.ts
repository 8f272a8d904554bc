/**
 * Runs the `release` command of a Procfile in the files of a new version, before it is deployed. `push` is the request of `feitian app push`.
 *
 * The command normally runs as a job, like the build. But jobs get no secrets, and the password of a database to migrate is often a secret. So for an
 * app with secrets, the command runs beside an instance of the previous version, which has them.
 */
import { ApplicationFailure, Context } from '@temporalio/activity';
import { APP_ROLE, type Push, releaseLogPath } from '../../services/ace/contract.ts';
import { shellCommand } from '../../services/ace/core/app-descriptor.ts';
import { releaseId, releaseJob } from '../../services/ace/core/release-job.ts';
import { messageOf } from '../../services/base/errors.ts';
import { packagePath } from '../../services/dayu/contract.ts';
import { instanceName } from '../../services/dayu/core/instances.ts';
import { resourceOf } from '../../services/kuafu/resource-contract.ts';
import { explainDayu } from '../dayu/failures.ts';
import { withHeartbeats } from '../heartbeats.ts';
import { instanceForRelease } from './instance-for-release.ts';
import { checkPusher } from './push-signature.ts';
import type { AceServices } from './services.ts';
import { signedIfNeeded } from './signed-if-needed.ts';

interface ReleaseRequest {
  push: Push;
  /** SHA-256 of the package. */
  digest: string;
}

/** Where the release command runs: in a job, or beside a running instance. */
export type ReleasePlan = { job: object } | { instance: string; node: string };

/** A node that does not list its instances in this time is skipped. */
const AGENT_TIMEOUT_MS = 3_000;

/** Decides where the release command runs. Failure: ReleaseFailed, if no instance has the newest secrets. */
export function createPlanRelease(services: AceServices) {
  return async function planRelease({ push, digest }: ReleaseRequest): Promise<ReleasePlan> {
    await checkPusher(services, push);
    const { app, cluster, version, user } = push;
    const command = push.release!;
    const current = await services.dayuMaster.application({ application: app }).catch((error) => {
      throw explainDayu(error);
    });
    const listInstances = async () => {
      const nodes = current.placements.map(({ node }) => services.dayuAgent(node).instances({}, { timeoutMs: AGENT_TIMEOUT_MS }));
      const answers = await Promise.allSettled(nodes);
      const instances = answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value.instances : []));
      return instances.filter(({ application }) => application === app);
    };
    const instance = await instanceForRelease(current, command, listInstances).catch((error) => {
      throw failure(messageOf(error));
    });
    if (instance) return { instance: instanceName(instance), node: instance.node };
    const { descriptor } = current.releases.find((release) => release.version === version)!;
    const variables = { ...descriptor.roles[APP_ROLE]!.environment, ...current.configuration.values };
    const job = releaseJob({ app, version, command, package: `pangu://${cluster}${packagePath(digest)}`, variables, user });
    return { job: signedIfNeeded(services, push, releaseId(push), job) };
  };
}

/** Only this many bytes from the end of the command's output are kept. */
const OUTPUT_BYTES_MAX = 1 << 20;
const UNPACK_AND_RUN = `cd "$(mktemp -d)" && trap 'rm -rf "$PWD"' EXIT && tar -xzf - && "$@" < /dev/null`;

/** Runs the release command beside an instance. Its output may contain secrets, so it goes to Pangu, not Temporal. Failure: ReleaseFailed. */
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
