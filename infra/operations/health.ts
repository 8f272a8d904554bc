/** What `feitian health --json` prints, and the overview page shows. */

export interface HealthProblem {
  problem: string;
  advice: string;
}

export interface Health {
  isWell: boolean;
  problems: HealthProblem[];
  /** These three only in a cluster of hosts. */
  summary?: string;
  survives?: number;
  exceptions?: string[];
}
