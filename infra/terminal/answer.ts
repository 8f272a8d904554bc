/**
 * Separates a command's logic from its output. The handler is a plain function that returns data: `--json` prints that data, and a `text` function
 * formats it for people. With `answerOn`, each subsystem defines once how its commands connect; `onPangu`, for example, passes them a Pangu client.
 */

import { action, print, printJson, SilentFailure } from './action.ts';

// biome-ignore lint/suspicious/noExplicitAny: each verb has its own arguments
type Any = any;
export type Run = (...args: Any[]) => Any;
export type Action = (...args: unknown[]) => Promise<void>;

/** The result of a handler that does not print by itself. */
type Data<Result> = Exclude<Awaited<Result>, undefined>;

/** How a handler's result is displayed. `Args` are the handler's arguments. */
export type Show<Result, Args extends unknown[]> = [
  /** Formats the result for people. Nothing is printed if it returns undefined. @default no text */
  text?: (result: Data<Result>, ...args: Args) => string | undefined,
  /** Whether the result is a success. If not, the exit code is 1. @default always true */
  isSuccess?: (result: Data<Result>, ...args: Args) => boolean,
];

/** Builds a commander action. `run` gets the arguments, then the options, and returns undefined if it prints by itself. */
export function answer<F extends Run>(run: F, ...[text, isSuccess]: Show<ReturnType<F>, Parameters<F>>): Action {
  return action(async (...passed) => {
    const args = passed as Parameters<F>;
    const result = (await run(...args)) as Data<ReturnType<F>>;
    if (result === undefined) return;
    if (optionsOf(passed).json) printJson(result);
    else {
      const shown = text?.(result, ...args);
      if (shown) print(shown);
    }
    if (isSuccess && !isSuccess(result, ...args)) throw new SilentFailure();
  });
}

/** For a result whose text cannot be derived from its `--json` data: pairs the two. Display it with `textOf`. */
export const resultWithText = (text: string, data: object) => ({ text, toJSON: () => data });
export type ResultWithText = ReturnType<typeof resultWithText>;
export const textOf = ({ text }: ResultWithText): string => text;

export type RunOn<Service> = (service: Service, ...args: Any[]) => Any;
export type ArgsAfter<F> = F extends (service: Any, ...args: infer Args) => unknown ? Args : never;

/** Like `answer`, for handlers that take a connection as their first argument. */
export type AnswerOn<Service> = <F extends RunOn<Service>>(run: F, ...show: Show<ReturnType<F>, ArgsAfter<F>>) => Action;

export function answerOn<Service, Options extends VerbOptions = VerbOptions>(
  connect: <Result>(options: Options, use: (service: Service) => Promise<Result>) => Promise<Result>,
): AnswerOn<Service> {
  return (run, ...show) =>
    answer((...args) => connect(optionsOf(args) as Options, async (service) => run(service, ...args)), ...(show as Any));
}

/** Commander passes the arguments, then the options, then the command itself. */
const optionsOf = (passed: readonly unknown[]): VerbOptions => passed.at(-2) as VerbOptions;

export interface VerbOptions {
  dir: string;
  json?: boolean;
}
