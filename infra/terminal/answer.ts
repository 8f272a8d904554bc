/**
 * What a verb does is a plain function that returns data: `--json` prints the data itself, and `text` says how people see it. A subsystem adds
 * one line that says how its verbs connect (see `onPangu`), and gets the same for all of them.
 */
import { action, print, printJson, SilentFailure } from './action.ts';
import type { VerbOptions } from '../cli/shared/verb.ts';

// biome-ignore lint/suspicious/noExplicitAny: each verb has its own arguments
type Any = any;
export type Run = (...args: Any[]) => Any;
export type Action = (...args: unknown[]) => Promise<void>;

/** What a function returns if it does not print by itself. */
type Data<Result> = Exclude<Awaited<Result>, undefined>;

/** How the result of a function is shown. `Args`: its arguments. */
export type Show<Result, Args extends unknown[]> = [
  /** Prints nothing if it returns nothing. @default no text */
  text?: (result: Data<Result>, ...args: Args) => string | undefined,
  /** If not, the exit code is 1. @default always */
  isGood?: (result: Data<Result>, ...args: Args) => boolean,
];

/** The action of a verb. `run` gets the arguments, then the options. If it prints by itself, it returns nothing. */
export function answer<F extends Run>(run: F, ...[text, isGood]: Show<ReturnType<F>, Parameters<F>>): Action {
  return action(async (...passed) => {
    const args = passed as Parameters<F>;
    const result = (await run(...args)) as Data<ReturnType<F>>;
    if (result === undefined) return;
    if (optionsOf(passed).json) printJson(result);
    else {
      const shown = text?.(result, ...args);
      if (shown) print(shown);
    }
    if (isGood && !isGood(result, ...args)) throw new SilentFailure();
  });
}

/** A result whose text says more than its data. `textOf` shows it. */
export const told = (text: string, data: object) => ({ text, toJSON: () => data });
export type Told = ReturnType<typeof told>;
export const textOf = ({ text }: Told): string => text;

export type RunOn<Service> = (service: Service, ...args: Any[]) => Any;
export type ArgsAfter<F> = F extends (service: Any, ...args: infer Args) => unknown ? Args : never;

/** `answer` for functions that need a connection, which they get as their first argument. */
export type AnswerOn<Service> = <F extends RunOn<Service>>(run: F, ...show: Show<ReturnType<F>, ArgsAfter<F>>) => Action;

export function answerOn<Service, Options extends VerbOptions = VerbOptions>(
  connect: <Result>(options: Options, use: (service: Service) => Promise<Result>) => Promise<Result>,
): AnswerOn<Service> {
  return (run, ...show) =>
    answer((...args) => connect(optionsOf(args) as Options, async (service) => run(service, ...args)), ...(show as Any));
}

/** Commander adds the command itself after the options. */
const optionsOf = (passed: readonly unknown[]): VerbOptions => passed.at(-2) as VerbOptions;
