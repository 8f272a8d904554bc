import { readSentBytes } from '../../../services/fuxi/client.ts';
import { type QueryProgram, type Resources, type ShuffleSource, taskDirectory } from '../../../services/fuxi/contract.ts';
import type { EncodedProgram } from '../../../services/fuxi/core/document/encoding.ts';
import { inputBytesFor } from '../../../services/fuxi/core/plan/capacity.ts';
import type { PlannedTask } from '../../../services/fuxi/core/plan/planned-job.ts';
import { type SentBytes, type StageShares, shareOut } from '../../../services/fuxi/core/plan/stage-shares.ts';
import type { QueryPlan } from '../../../services/fuxi/query-contract.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { asJobFailure } from '../failures.ts';
import type { FuxiServices } from '../services.ts';
import { findCapacity } from './find-capacity.ts';
import { readStored, storeInputsIfLarge, writeUniqueFile } from './store-plan.ts';

interface StageToSize {
  runId: string;
  program: EncodedProgram<QueryProgram>;
  resources: Resources;
  from: ShuffleSource[];
}

interface SizedStage extends Pick<StageShares, 'decisions'> {
  /** Absent if the stage keeps its plan. */
  sized?: Omit<PlannedTask, 'inputBytes' | 'inputFiles'>;
}

/** Chooses the instances of a query's stage from what the stages before it have written. Idempotent. Failures: StorageFailed. */
export function createSizeStage(services: Pick<FuxiServices, 'pangu' | 'fuxiMaster'>) {
  const { pangu } = services;
  async function size({ runId, program, resources, from }: StageToSize): Promise<SizedStage> {
    const plan = await readStored<QueryPlan>(pangu, program.plan);
    const stage = plan.stages.find(({ name }) => name === program.stage)!;
    const sent: SentBytes = {};
    for (const [name, read] of Object.entries(stage.reads)) {
      if (!('stage' in read) || read.rows === 'all') continue;
      const bytes = await readSentBytes(pangu, from.find(({ task }) => task === read.stage)!, plan.partitions).catch(() => undefined);
      // The instances will report the loss, which starts a repair.
      if (!bytes)
        return {
          decisions: [{ rule: 'size', because: `it keeps its planned instances, because an output of ${read.stage} can't be read` }],
        };
      sent[name] = bytes;
    }
    const partBytes = Math.min(plan.partBytes!, inputBytesFor(resources));
    const { shares, bytes, decisions } = shareOut(sent, stage, partBytes, (await findCapacity(services, resources)).slots);
    stage.shares = shares;
    const directory = taskDirectory(runId, stage.name);
    const query = { ...program, plan: await writeUniqueFile(pangu, `${directory}/stages`, JSON.stringify(plan)) };
    return {
      decisions,
      sized: { instances: shares.length, query, ...(await storeInputsIfLarge(pangu, directory, { bytes, preferred: [], nodes: [] })) },
    };
  }
  return (request: StageToSize): Promise<SizedStage> =>
    withHeartbeats(() => size(request)).catch((error) => Promise.reject(asJobFailure(error, `planning ${request.program.stage}`)));
}
