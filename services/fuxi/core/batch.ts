import type { Container } from '../contract.ts';

/** One attempt of a batch. A batch is a list of attempts that one activity runs, one after the other, in one container. */
export interface Attempt {
  instance: number;
  attempt: number;
  backup: boolean;
}

export interface Batch {
  id: number;
  container: Container;
  attempts: Attempt[];
}

/** A running batch, with the state that its TaskMaster keeps. */
export interface RunningBatch extends Batch {
  /** The attempts without a result yet, in running order. */
  open: Attempt[];
  /** When the first attempt of `open` started, as far as the TaskMaster knows. */
  openSinceMs: number;
  /** Set once the other attempts were taken out of the batch, so that only the first attempt of `open` is left. */
  alone: boolean;
}
