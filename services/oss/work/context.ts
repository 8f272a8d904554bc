import type { z } from 'zod';
import type { Logger } from '../../base/log.ts';
import type { StepPacer } from '../../base/pace.ts';
import type { OpenStore } from '../store/open-store.ts';
import type { credentialsSchema, OssStep, OssWork } from '../work-contract.ts';

export type Credentials = z.output<typeof credentialsSchema>;

/** What the steps of OSS's long-running workflows use. `sealCredentials` encrypts S3 credentials, and `openCredentials` decrypts them. */
export interface WorkContext {
  store: OpenStore;
  log: Logger;
  nowMs(): number;
  sealCredentials(credentials: Credentials): string;
  openCredentials(sealed: string): Promise<Credentials>;
}

/** Runs one step (time slice) of long work on objects, such as emptying a bucket. `pace` limits time and rate; `cursor` says where to resume. */
export type WorkStepRunner = (
  context: WorkContext,
  work: OssWork,
  pace: StepPacer,
  cursor: string | undefined,
) => Promise<Pick<OssStep, 'done'> & Partial<Pick<OssStep, 'cursor' | 'message'>>>;
