import type { OssStep, StepRequest } from '../../services/oss/work-contract.ts';
import { stepInShortCalls } from '../step-in-short-calls.ts';
import type { OssServices } from './services.ts';

/** Runs one step of long-running work (lifecycle, compaction, emptying, import) in an OSS process. Failures: NoSuchBucket, WorkFailed. */
export function createOssStep({ ossWork }: OssServices) {
  return function ossStep(request: StepRequest): Promise<OssStep> {
    return stepInShortCalls(request, (piece, options) => ossWork.step(piece, options), ['NoSuchBucket', 'WorkFailed']);
  };
}
