/** Describes a failed call for the runner: a headline with the user's innermost frame, and a stack without the frames of Node and of this directory. */
import { spawnSync } from 'node:child_process';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';

const OWN_URL = new URL('.', import.meta.url).href;
const CAUSES_MAX = 5;
const HEADER_LENGTH_MAX = 64;

/** A failure whose message is complete without a stack. `code` is an error code of Fuxi. */
export class Refusal extends Error {
  constructor(message, code = 'InvalidJob') {
    super(message);
    this.code = code;
  }
}

export function describe(error, userDirectory) {
  if (error instanceof Refusal) return { kind: 'failed', code: error.code, headline: error.message };
  if (!(error instanceof Error)) return { kind: 'failed', code: 'ProgramFailed', headline: `the function threw ${inspect(error)}` };
  const isOwnFrame = (line) => /^\s+at /.test(line) && (line.includes(OWN_URL) || /[( ]node:internal\//.test(line));
  const lines = inspect(error)
    .split('\n')
    .flatMap((line) => (!isOwnFrame(line) ? [line] : line.endsWith('{') ? ['{'] : []));
  const shorten = (text) => text.replaceAll(`${pathToFileURL(userDirectory).href}/`, '').replaceAll(`${userDirectory}/`, '');
  // The TypeScript compiler puts the location of a syntax error into the message.
  const [, place, problem] = /^(.+:\d+):\d+: ERROR: (.*)$/m.exec(error.message) ?? [];
  const headline = place
    ? `SyntaxError: ${problem} (${place})`
    : `${error.name}: ${error.message.split('\n', 1)[0]}${locationOf(lines, shorten)}`;
  return {
    kind: 'failed',
    code: ['ENOSPC', 'EDQUOT'].includes(error.code) ? 'StorageFailed' : 'ProgramFailed',
    headline: shorten(headline),
    stack: place ? undefined : shorten(lines.join('\n')),
    isOutOfMemory: error instanceof RangeError && /allocation failed/.test(error.message),
    retryAfter: retryAfterOf(error),
  };
}

/** The errors of most SDKs have headers, and those of axios, ky and got a response. */
function retryAfterOf(first) {
  const headerOf = ({ headers } = {}) => headers?.get?.('retry-after') ?? headers?.['retry-after'];
  for (let error = first, depth = 0; error && depth < CAUSES_MAX; error = error.cause, depth++) {
    const values = [error.retryAfter, headerOf(error), headerOf(error.response ?? {})];
    const found = values.find((value) => ['string', 'number'].includes(typeof value));
    if (found !== undefined) return String(found).slice(0, HEADER_LENGTH_MAX);
  }
}

function locationOf(lines, shorten) {
  const frame = lines.find((line) => /^\s+at /.test(line) && shorten(line) !== line && !line.includes('/node_modules/'));
  const [, name, file, line] = /^\s+at (?:async )?(?:(.+?) \()?(.+?)(?:\?.*)?:(\d+):\d+\)?(?: \{)?$/.exec(shorten(frame ?? '')) ?? [];
  return file ? ` (${file}:${line}${name ? `, in ${name.replace(/^(Module|Object)\./, '')}` : ''})` : '';
}

/** Node's error for a JavaScript module with invalid syntax has no location, but its syntax check prints one. */
export function withSyntaxLocation(error, directory, file) {
  if (!(error instanceof SyntaxError) || !/\.[cm]?js$/.test(file)) return error;
  const line = /:(\d+)\n/.exec(spawnSync(process.execPath, ['--check', file], { cwd: directory }).stderr)?.[1];
  return line ? new Refusal(`SyntaxError: ${error.message} (${file}:${line})`, 'ProgramFailed') : error;
}
