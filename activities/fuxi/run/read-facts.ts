import type { InstanceInputs } from '../../../services/fuxi/core/plan/planned-job.ts';
import { asJobFailure } from '../failures.ts';
import type { FuxiServices } from '../services.ts';

/** Reads the input sizes and preferred nodes of some instances of a large task, from the file that plan-job.ts wrote. Failures: StorageFailed. */
export function createReadFacts({ pangu }: FuxiServices) {
  return async function readFacts({ path, indexes }: { path: string; indexes: number[] }): Promise<InstanceInputs> {
    try {
      const all: InstanceInputs = JSON.parse((await pangu.readFile(path)).toString());
      return { bytes: indexes.map((i) => all.bytes[i] ?? 0), preferred: indexes.map((i) => all.preferred[i] ?? []), nodes: all.nodes };
    } catch (error) {
      throw asJobFailure(error, `reading ${path}`);
    }
  };
}
