import type { InstanceFacts } from '../../services/fuxi/core/planned-job.ts';
import { explainPangu } from './failures.ts';
import type { FuxiServices } from './services.ts';

/** Reads the input sizes and preferred nodes of some instances of a large task, from the file that plan-job.ts wrote. Failures: StorageFailed. */
export function createReadFacts({ pangu }: FuxiServices) {
  return async function readFacts({ path, indexes }: { path: string; indexes: number[] }): Promise<InstanceFacts> {
    try {
      const all: InstanceFacts = JSON.parse((await pangu.readFile(path)).toString());
      return { bytes: indexes.map((i) => all.bytes[i] ?? 0), preferred: indexes.map((i) => all.preferred[i] ?? []), nodes: all.nodes };
    } catch (error) {
      throw explainPangu(error, `reading ${path}`);
    }
  };
}
