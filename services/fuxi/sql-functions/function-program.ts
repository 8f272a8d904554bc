/**
 * Calls the subprocess that runs a user-defined function. DuckDB's callback is synchronous, so this process blocks: it writes the arguments to one
 * pipe and reads the results from another. Tubo kills both processes if the query is cancelled.
 */
import { messageOf } from '../../base/errors.ts';
import { FuxiError } from '../contract.ts';
import { valueKind } from '../core/columns/function-values.ts';
import type { SqlFunction } from '../query-contract.ts';
import type { AttemptLog } from '../runner/attempt-log.ts';
import { withStandardError } from '../runner/failures.ts';
import { receiveMessage, sendMessage } from './message-pipes.ts';
import type { StartedProgram } from './start-program.ts';

/** Exit reasons that mean the interpreter is missing on this node. */
const NOT_FOUND = /ENOENT|EACCES|exit code 12[67]/;
const INTERPRETER_HINTS: Readonly<Record<SqlFunction['language'], string>> = {
  python: 'functions in Python need python3 on each node, and with a sandbox all users must be able to run it',
  typescript: 'functions in TypeScript need a Node.js that all users can run, if there is a sandbox',
};

/** A response from the subprocess. */
interface Answer {
  values?: unknown[];
  /** Set if the function returned a value of the wrong type: that value. */
  wrong?: string;
  /** The error that the function threw. */
  error?: string;
  printed: string;
}

export class FunctionProgram {
  readonly #function: SqlFunction;
  readonly #program: StartedProgram;
  #isLoaded = false;
  #hasEnded = false;

  constructor(udf: SqlFunction, program: StartedProgram) {
    this.#function = udf;
    this.#program = program;
  }

  /** @param columns the arguments, one array per parameter @returns the results. Errors: InvalidJob. */
  call(columns: unknown[][], rows: number): unknown[] {
    if (!this.#isLoaded) this.#load();
    const { values } = this.#ask({ columns, rows });
    if (values?.length !== rows) throw this.#failure('its program answered for another number of rows');
    return values;
  }

  /** If the subprocess has exited, replaces `error` with its exit status, which arrives only after this process stops blocking on the pipe. */
  async explain(error: unknown, log: AttemptLog): Promise<unknown> {
    if (!this.#hasEnded) return error;
    const exitStatus = await this.#program.exited;
    log.writeOthers();
    const { name, language } = this.#function;
    if (NOT_FOUND.test(exitStatus)) return withStandardError('ProgramNotFound', `${INTERPRETER_HINTS[language]}: ${exitStatus}`, log.tail);
    return withStandardError('InvalidJob', `the program of the function ${name} has ended: ${exitStatus}`, log.tail);
  }

  close(): Promise<void> {
    return this.#program.close();
  }

  #load(): void {
    const { name, program, parameters, returns, isStrict } = this.#function;
    const kinds = { parameters: parameters.map(({ type }) => valueKind(type)), returns: valueKind(returns) };
    this.#ask({ name, program, ...kinds, isStrict });
    this.#isLoaded = true;
  }

  #ask(message: unknown): Answer {
    const answer = this.#exchange(message);
    if (!answer) {
      this.#hasEnded = true;
      throw this.#failure('its program has ended');
    }
    process.stderr.write(String(answer.printed));
    if (answer.error !== undefined) throw this.#failure(answer.error);
    if (answer.wrong !== undefined) throw wrongResult(this.#function, answer.wrong);
    return answer;
  }

  /** @returns undefined if the subprocess has exited */
  #exchange(message: unknown): Answer | undefined {
    try {
      sendMessage(this.#program.requests, message);
      return receiveMessage(this.#program.answers) as Answer | undefined;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EPIPE') return undefined;
      // The user's function may have written garbage to the pipe.
      throw this.#failure(`its program gave no answer: ${messageOf(error)}`);
    }
  }

  #failure(reason: string): FuxiError {
    return new FuxiError('InvalidJob', `the function ${this.#function.name} failed: ${reason}`);
  }
}

export const wrongResult = ({ name, returns }: SqlFunction, value: string): FuxiError =>
  new FuxiError('InvalidJob', `the function ${name} returned ${value}, which is no ${returns}`);
