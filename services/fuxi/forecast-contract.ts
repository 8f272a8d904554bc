/** The workflow `fuxiForecast` takes a job document, and tells which of its tasks a run would skip. Nothing runs. */
export const FUXI_FORECAST = 'fuxiForecast';

/** The workflow id that a forecast's document is signed for. No workflow can have it, so the signature can't be used to run the job. */
export const FORECAST_SIGNED_ID = '';

export interface TaskForecast {
  /** `depends`: it is skipped if its predecessors, which run, give the same bytes as before. */
  outcome: 'skipped' | 'runs' | 'depends';
  because: string;
  /** The warnings that are known before anything runs, as in a job's `notes`. The first task also has those about the whole job. */
  warnings?: string[];
}

/** By task name. */
export type JobForecast = Record<string, TaskForecast>;
