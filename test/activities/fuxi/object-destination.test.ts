import { MockActivityEnvironment } from '@temporalio/testing';
import { expect, it } from 'vitest';
import { createPlanJob } from '../../../activities/fuxi/plan/plan-job.ts';
import type { FuxiServices } from '../../../activities/fuxi/services.ts';
import { parseJob } from '../../../services/fuxi/core/document/document.ts';
import { encodeJob } from '../../../services/fuxi/core/document/encoding.ts';
import { OssFilesError } from '../../../services/oss/files-contract.ts';

const failing = (code: 'NoSuchBucket', message: string): FuxiServices => {
  const fail = () => Promise.reject(new OssFilesError(code, message));
  return { ossFiles: { list: fail } } as unknown as FuxiServices;
};

it.each([false, true])('a job whose bucket does not exist fails before it runs (overwrite: %s)', async (overwrite) => {
  const parsed = parseJob({
    name: 'lost',
    tasks: { make: { run: { command: ['date'] } } },
    pipes: [{ source: { accessPoint: 'make:output' }, destination: { filePattern: 'oss://missing/out', overwrite } }],
  });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  const planJob = createPlanJob(failing('NoSuchBucket', 'no bucket'));
  await expect(new MockActivityEnvironment().run(planJob, { runId: 'r', job: encodeJob(parsed.job) })).rejects.toMatchObject({
    type: 'StorageFailed',
    nonRetryable: true,
    message: 'oss://missing/out is in no bucket; make it with: feitian oss mb missing',
  });
});
