/** The reasons for a TaskMaster's decisions, which the query `why` shows. Only the latest are kept; the failures themselves are in the history. */
import type { Decision } from '../contract.ts';

const DECISIONS_MAX = 200;
/** The text of one report to the job. A reason can quote 4 KiB of standard error, and the job's history gets the reports of hundreds of shards. */
const REPORT_TEXT_MAX = 16 * 1024;

export class DecisionLog {
  readonly latest: Decision[] = [];
  #unreported: Decision[] = [];
  #unreportedText = 0;

  add(decision: Decision): void {
    if (this.latest.push(decision) > DECISIONS_MAX) this.latest.shift();
    this.#unreported.push(decision);
    this.#unreportedText += decision.because.length;
    while (this.#unreportedText > REPORT_TEXT_MAX && this.#unreported.length > 1)
      this.#unreportedText -= this.#unreported.shift()!.because.length;
  }

  takeUnreported(): Decision[] {
    this.#unreportedText = 0;
    return this.#unreported.splice(0);
  }
}
