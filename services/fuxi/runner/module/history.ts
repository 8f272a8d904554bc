import { Console } from 'node:console';
import { GroupValues } from './group-values.ts';
import { CutRecord } from './run-module.ts';
import { clearEarlierTaskData, watchGlobals } from './shared-globals.ts';

/** Thrown before any of the program has run, if this runner process must not run the attempt. Tubo then gives it to a new runner. */
export class NeedsNewRunner extends Error {}

/**
 * Tracks what a runner (the process of a container) has run, to decide whether another task may reuse it. A user's JavaScript module needs its own
 * runner, unless it is *plain*: it imports nothing and uses only built-in globals. Even then, reuse ends if a global was changed.
 */
export class RunnerHistory {
  /** Whether the runner has run another task before the current one. */
  isUsed = false;
  /** Whether the runner must not be reused after the current task. */
  isSpent = false;
  #hasBegun = false;
  #areGlobalsUnchanged: (() => boolean) | undefined;

  /** Errors: NeedsNewRunner. */
  beginTask(): void {
    if (this.isSpent || this.#areGlobalsUnchanged?.() === false) throw new NeedsNewRunner();
    [this.isUsed, this.#hasBegun] = [this.#hasBegun, true];
  }

  /** Call before a module is loaded. Errors: NeedsNewRunner. */
  takeModule(kind: 'plain' | 'other'): void {
    if (kind === 'other' && this.isUsed) throw new NeedsNewRunner();
    if (kind === 'other') this.isSpent = true;
    else this.#areGlobalsUnchanged ??= watchGlobals([CutRecord, GroupValues, Console]);
    clearEarlierTaskData();
  }
}
