/** Keeps the values of a job's secrets out of its history. A task may write them into its rows, which the worker then reads. */
import { inspect } from 'node:util';
import { ApplicationFailure } from '@temporalio/activity';
import { messageOf } from '../../services/base/errors.ts';
import type { JobSecrets } from '../../services/fuxi/core/plan/planned-job.ts';
import { createMask, type Mask, readExisting } from '../../services/secrets/client.ts';
import type { FuxiServices } from './services.ts';

type Services = Pick<FuxiServices, 'secrets'>;

const UNTRUNCATED = { depth: null, maxArrayLength: null, maxStringLength: null };

export const maskOf = async ({ secrets }: Services, { group, names }: JobSecrets): Promise<Mask> =>
  createMask(await readExisting(secrets, group, names));

/** Wraps an activity. A failure that shows a secret is replaced by one with a masked message, and without its stack and causes. */
export function withMaskedFailures<Request, Result>(
  services: Services,
  activity: (request: Request) => Promise<Result>,
  secretsOf: (request: Request) => JobSecrets | undefined,
): (request: Request) => Promise<Result> {
  return (request) =>
    activity(request).catch(async (error) => {
      const secrets = secretsOf(request);
      if (!secrets?.names.length) throw error;
      const mask = await maskOf(services, secrets);
      const [message, dump] = [messageOf(error), inspect(error, UNTRUNCATED)];
      if (mask.text(dump) === dump && mask.text(message) === message) throw error;
      const failure = error instanceof ApplicationFailure ? error : undefined;
      throw new ApplicationFailure(mask.text(message), failure?.type, failure?.nonRetryable);
    });
}
