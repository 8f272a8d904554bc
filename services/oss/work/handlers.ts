import { StepPacer } from '../../base/pace.ts';
import { S3Error } from '../error.ts';
import { type OssStep, OssWorkError, type OssWorkKind, type StepRequest } from '../work-contract.ts';
import type { Credentials, WorkContext, WorkStepRunner } from './context.ts';
import { empty } from './empty.ts';
import { failureOfService } from './import-failures.ts';
import { lifecycle, lifecycleRulesOf } from './lifecycle.ts';

const compact: WorkStepRunner = async ({ store }, _, pace) => {
  while (pace.hasTime) {
    const moved = await store.compact();
    if (!moved) return { done: true };
    await pace.record(moved.objects, moved.bytes);
  }
  return { done: false };
};

const STEP_RUNNERS: Readonly<Record<OssWorkKind, () => Promise<WorkStepRunner>>> = {
  lifecycle: async () => lifecycle,
  compact: async () => compact,
  empty: async () => empty,
  // Loaded lazily, because the S3 client takes much memory.
  import: async () => (await import('./import.ts')).importObjects,
};

/**
 * RPC handlers for OSS's long-running workflows, which do their work by calling `step` repeatedly. If the source of an import fails temporarily, the
 * reply names that `obstacle`, and the workflow waits and retries. `seal` encrypts the source's access key; `wanted` lists due maintenance.
 */
export const workHandlers = (context: WorkContext) => ({
  step: async ({ kind, work, cursor, ...limits }: StepRequest): Promise<OssStep> => {
    const pace = new StepPacer(limits);
    try {
      const runStep = await STEP_RUNNERS[kind]();
      const { message = '', ...rest } = await runStep(context, work, pace, cursor);
      return { objects: pace.objects, bytes: pace.bytes, message, ...rest };
    } catch (error) {
      if (error instanceof S3Error) {
        if (error.code !== 'NoSuchBucket') throw new OssWorkError('WorkFailed', error.message, { cause: error });
        const advice = kind === 'import' ? `make it with: feitian oss mb ${work.bucket}` : 'see: feitian oss ls';
        throw new OssWorkError('NoSuchBucket', `there is no bucket ${work.bucket}; ${advice}`, { cause: error });
      }
      const failure = failureOfService(error);
      if (!failure || !work.from) throw error;
      const { endpoint } = work.from;
      const reason = `${endpoint} ${failure.reason}`;
      if (!failure.isTemporary) throw new OssWorkError('WorkFailed', reason, { cause: error });
      context.log.warn({ error, endpoint }, 'oss.import_waits');
      return { objects: pace.objects, bytes: pace.bytes, message: '', done: false, cursor, obstacle: reason };
    }
  },
  seal: async (credentials: Credentials) => ({ credentials: context.sealCredentials(credentials) }),
  wanted: async (): Promise<{ kinds: OssWorkKind[] }> => {
    const kinds: OssWorkKind[] = [];
    if ((await context.store.buckets()).some((bucket) => lifecycleRulesOf(bucket))) kinds.push('lifecycle');
    if (await context.store.needsCompaction()) kinds.push('compact');
    return { kinds };
  },
});
