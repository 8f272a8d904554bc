/** The reasons for a TaskMaster's decisions, which the query `why` shows. Only the latest are kept; the failures themselves are in the history. */
import type { Decision } from '../../progress-contract.ts';

const DECISIONS_MAX = 200;
/**
 * Maximum text length of one report to the job. A reason can quote 4 KiB of standard error, and the job's history gets the reports of hundreds of
 * shards.
 */
const REPORT_TEXT_MAX = 16 * 1024;

export class DecisionLog {
  readonly latest: Decision[] = [];
  #unreported: Decision[] = [];
  #unreportedLength = 0;

  add(decision: Decision): void {
    if (this.latest.push(decision) > DECISIONS_MAX) this.latest.shift();
    this.#unreported.push(decision);
    this.#unreportedLength += decision.because.length;
    while (this.#unreportedLength > REPORT_TEXT_MAX && this.#unreported.length > 1)
      this.#unreportedLength -= this.#unreported.shift()!.because.length;
  }

  takeUnreported(): Decision[] {
    this.#unreportedLength = 0;
    return this.#unreported.splice(0);
  }
}
