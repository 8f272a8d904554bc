import { setImmediate as nextTurn } from 'node:timers/promises';
import { FuxiError } from '../../contract.ts';
import type { PreparedProgram } from '../runner-services.ts';

const RECORDS_PER_TURN = 1 << 16;

/** The program of the extra task that writes a job's output in `partitions`: copies one shuffle partition to its file, in key order. */
export function preparePartition(): PreparedProgram {
  return {
    async run(input, output, counts) {
      if (input.kind !== 'shuffle') throw new FuxiError('InvalidJob', '"partition" reads a shuffle');
      const { cursor } = input;
      while (cursor.next()) {
        const { key, keyStart, keyEnd, value, valueStart, valueEnd } = cursor;
        counts.recordsIn++;
        counts.bytesIn += keyEnd - keyStart + valueEnd - valueStart;
        output.record(key, keyStart, keyEnd, value, valueStart, valueEnd);
        if (output.full) await output.drain();
        if (counts.recordsIn % RECORDS_PER_TURN === 0) await nextTurn();
      }
    },
  };
}
