/**
 * Implements Postgres's `archive_command` and `restore_command` as requests to our process.
 *
 * Postgres runs a shell command for each WAL file, as its own user. That user may have no access to the backup directory, whose name can contain any
 * characters. So the command only writes a request file and waits for the answer. Our process reads or writes the archive as the cluster's user, and
 * then writes the answer. Without an answer the command fails, and Postgres keeps the file and retries.
 *
 *     log-requests/000000010000000000000005.4711.ask      the path of the WAL file, as Postgres gives it
 *     log-requests/000000010000000000000005.4711.answer   `ok`, or the error
 */
import { watch } from 'node:fs';
import { chown, mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '../base/errors.ts';
import type { UserIds } from '../base/run-program.ts';

/** Relative to the data directory, which is the working directory of Postgres's commands. */
export const REQUESTS_DIRECTORY = 'log-requests';

/** The answer when the archive does not have the requested file. Any other text except `ok` is an error. */
export const ABSENT = 'absent';

/** Timeout of the shell command, in tenths of a second. It is needed because Postgres waits for the command when it shuts down. */
const WAIT_TENTHS_MAX = 600;

/** Postgres distinguishes two failures when it fetches WAL: exit code 1 means that the WAL ends here, and a code above 125 aborts recovery. */
function requestCommand(directory: string, failureStatus: number): string {
  const request = `r=${directory}/%f.$$`;
  const ask = 'echo "%p" >$r.new && mv $r.new $r.ask && n=0';
  const answer = `read -r a <$r.answer; rm -f $r.answer; case $a in ok) exit 0;; ${ABSENT}) exit 1;; *) echo "$a" >&2; exit ${failureStatus};; esac`;
  const wait = `while [ $n -lt ${WAIT_TENTHS_MAX} ]; do if [ -e $r.answer ]; then ${answer}; fi; sleep 0.1; n=$((n+1)); done; rm -f $r.ask`;
  return `${request}; ${ask} && { ${wait}; echo "the archive does not answer" >&2; }; exit ${failureStatus}`;
}

export const archiveCommand = (directory = REQUESTS_DIRECTORY): string => requestCommand(directory, 1);
export const RESTORE_COMMAND = requestCommand(REQUESTS_DIRECTORY, 255);

/** Stores or fetches a WAL file. `path` is absolute. @returns `ok` or ABSENT. An error is reported to Postgres. */
export type AnswerRequest = (file: string, path: string) => Promise<string>;

/** Polling interval, in case the system does not report changes of the directory. */
const POLL_MS = 1_000;

interface AnswerOptions {
  dataDir: string;
  /** Directory for the requests, relative to `dataDir`. @default REQUESTS_DIRECTORY */
  requests?: string;
  runAs: UserIds | undefined;
  signal: AbortSignal;
}

/** Answers requests one after another until `signal` aborts. */
export async function answerRequests(
  { dataDir, requests = REQUESTS_DIRECTORY, runAs, signal }: AnswerOptions,
  answer: AnswerRequest,
): Promise<void> {
  const directory = join(dataDir, requests);
  await mkdir(directory, { recursive: true, mode: 0o700 });
  if (runAs) await chown(directory, runAs.uid, runAs.gid);
  let wake = (): void => {};
  const watcher = watch(directory, () => wake()).on('error', () => {});
  const timer = setInterval(() => wake(), POLL_MS);
  const stop = (): void => wake();
  signal.addEventListener('abort', stop);
  try {
    while (!signal.aborted) {
      const changed = new Promise<void>((resolve) => {
        wake = resolve;
      });
      const pending = (await readdir(directory)).filter((name) => name.endsWith('.ask')).sort();
      for (const name of pending) if (!signal.aborted) await answerOne({ dataDir, runAs }, join(directory, name), answer);
      if (pending.length === 0) await changed;
    }
  } finally {
    signal.removeEventListener('abort', stop);
    watcher.close();
    clearInterval(timer);
  }
}

async function answerOne({ dataDir, runAs }: Pick<AnswerOptions, 'dataDir' | 'runAs'>, ask: string, answer: AnswerRequest): Promise<void> {
  const path = (await readFile(ask, 'utf8').catch(() => '')).trim();
  await rm(ask, { force: true });
  if (path === '') return; // the command gave up
  const [file = ''] = (ask.split('/').at(-1) ?? '').split(/\.\d+\.ask$/);
  const text = await answer(file, join(dataDir, path)).catch((error) => messageOf(error).replaceAll(/\s+/g, ' '));
  const request = ask.slice(0, -'.ask'.length);
  await writeFile(`${request}.new`, `${text}\n`, { mode: 0o600 });
  if (runAs) await chown(`${request}.new`, runAs.uid, runAs.gid);
  await rename(`${request}.new`, `${request}.answer`);
}
