import { Console } from 'node:console';
import { GroupValues } from './group-values.ts';
import { CutRecord } from './run-module.ts';
import { forgetEarlierBytes, watchGlobals } from './shared-globals.ts';

/** This runner must not run the attempt. Nothing of its program has run, and Tubo gives it to a new one. */
export class NeedsNewRunner extends Error {}

/** What a runner has run so far, and so what it may run next. See plain-module.ts. */
export class RunnerHistory {
  /** Whether it has run another task before the present one. */
  isUsed = false;
  /** Whether it must run no other task after the present one. */
  isSpent = false;
  #hasBegun = false;
  /** Set once it has loaded a plain module. */
  #areGlobalsUnchanged: (() => boolean) | undefined;

  /** Errors: NeedsNewRunner. */
  beginTask(): void {
    if (this.isSpent || this.#areGlobalsUnchanged?.() === false) throw new NeedsNewRunner();
    [this.isUsed, this.#hasBegun] = [this.#hasBegun, true];
  }

  /** Call it before the module is loaded. Errors: NeedsNewRunner. */
  takeModule(kind: 'plain' | 'other'): void {
    if (kind === 'other' && this.isUsed) throw new NeedsNewRunner();
    if (kind === 'other') this.isSpent = true;
    else this.#areGlobalsUnchanged ??= watchGlobals([CutRecord, GroupValues, Console]);
    forgetEarlierBytes();
  }
}
