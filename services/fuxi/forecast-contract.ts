/** The workflow `fuxiForecast` takes a job document, and tells which of its tasks a run would skip. Nothing runs. */
export const FUXI_FORECAST = 'fuxiForecast';

/** The workflow id that a forecast's document is signed for. No workflow can have it, so the signature can't be used to run the job. */
export const FORECAST_SIGNED_ID = '';

/** How many keys a function with `cache.by` would get. */
export interface KeyForecast {
  /** `all`: no result of its program is kept. `unknown`: that depends on a task that has to run first. */
  runs: 'all' | 'changed' | 'unknown';
  /** Set if its input is there, and small. With `isUpperBound`, a failed run has results for some of the called keys. */
  counts?: { all: number; called: number; isUpperBound?: true } | undefined;
  /** Otherwise, if all keys run: the rows of its input, and the keys of its last run. */
  rows?: number | undefined;
  lastKeys?: number | undefined;
}

export interface TaskForecast {
  /** `depends`: it is skipped if its predecessors, which run, give the same bytes as before. */
  outcome: 'skipped' | 'runs' | 'depends';
  because: string;
  keys?: KeyForecast;
  /** The warnings that are known before anything runs, as in a job's `notes`. The first task also has those about the whole job. */
  warnings?: string[];
}

/** By task name. */
export type JobForecast = Record<string, TaskForecast>;
