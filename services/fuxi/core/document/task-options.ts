/** Parses the optional fields of a task: what its program gets, and how its instances run. A field that the program could not honour is refused. */

import type { ReportProblem } from '../../../base/problems.ts';
import { DAY_MS, MINUTE_MS, parseMs } from '../../../base/units.ts';
import type { LibraryRequest, Program } from '../../contract.ts';
import type { TaskSpec, UsableDocument } from './document-schema.ts';
import { parseForEach } from './for-each.ts';
import { readsTables, type Task } from './job.ts';

type TaskOptions = Pick<
  Task,
  | 'types'
  | 'env'
  | 'secrets'
  | 'bind'
  | 'uses'
  | 'libraries'
  | 'isBatched'
  | 'forEach'
  | 'needs'
  | 'when'
  | 'isResult'
  | 'atOnce'
  | 'cache'
  | 'mayFail'
  | 'timeoutMs'
  | 'graceMs'
  | 'retryDelayMs'
  | 'memoryMiBMax'
>;

/** Node's timers overflow after 2^31 ms, which is 24.8 days. */
const TIMEOUT_DAYS_MAX = 24;
/** After a preemption, the program shares its resources with another for this long. */
const GRACE_MINUTES_MAX = 5;

/** Fields that the document leaves out are absent, so that the jobs of older documents keep their signatures. */
export function taskOptionsOf(document: UsableDocument, spec: TaskSpec, program: Program, at: string, refuse: ReportProblem): TaskOptions {
  refuseUnusable(spec, program, at, refuse);
  const { types, env, secrets, bind, forEach, needs, when, atOnce, mayFail, timeout, retry } = spec;
  const options = {
    types,
    env,
    secrets: Array.isArray(secrets) ? Object.fromEntries(secrets.map((name) => [name, name])) : secrets,
    bind,
    uses: spec.uses,
    libraries: runsUserCode(program) ? librariesOf(document, spec, program) : undefined,
    isBatched: spec.batches ? true : undefined,
    forEach: forEach === undefined ? undefined : parseForEach(forEach, `${at}.forEach`, refuse),
    needs: needs === undefined ? undefined : [needs].flat(),
    when,
    isResult: spec.result || undefined,
    atOnce,
    cache: spec.cache,
    mayFail,
    timeoutMs: timeout === undefined ? undefined : parseMs(timeout),
    graceMs: spec.grace === undefined ? undefined : parseMs(spec.grace),
    retryDelayMs: retry.delay === undefined ? undefined : parseMs(retry.delay),
    memoryMiBMax: retry.memoryMiBMax,
  };
  if ((options.timeoutMs ?? 0) > TIMEOUT_DAYS_MAX * DAY_MS) refuse(`${at}.timeout`, `must be at most ${TIMEOUT_DAYS_MAX}d`);
  if ((options.graceMs ?? 0) > GRACE_MINUTES_MAX * MINUTE_MS) refuse(`${at}.grace`, `must be at most ${GRACE_MINUTES_MAX}m`);
  const both = Object.keys(options.secrets ?? {}).find((name) => Object.hasOwn(env ?? {}, name));
  if (both !== undefined) refuse(`${at}.env.${both}`, 'is also one of the "secrets"; remove one of them');
  return Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined));
}

export const runsUserCode = (program: Program): boolean => !('sql' in program || 'operator' in program);

export const hasOwnProcess = (program: Program): boolean => 'command' in program || 'function' in program;

const REQUIREMENT_FILES = ['requirements.txt', 'pyproject.toml', '.python-version', 'package.json'];

/** A function uses the requirement files among its own files. A command or module does so only if the document asks for it. */
function librariesOf(document: UsableDocument, spec: TaskSpec, program: Program): LibraryRequest | undefined {
  const hasInlineFile = REQUIREMENT_FILES.some((name) => Object.hasOwn(document.files ?? {}, name));
  // A command in an image gets only the libraries that its own task asks for.
  const inherited =
    spec.image === undefined || 'function' in program ? (document.requirements ?? ('function' in program || hasInlineFile)) : false;
  const requirements = spec.requirements ?? inherited;
  const usesFiles = requirements === true || requirements === 'auto';
  const isNode = 'module' in program || ('function' in program && program.language === 'typescript');
  // A list names Python packages, so it neither replaces package.json nor asks for it.
  if (isNode)
    return usesFiles || (requirements && ('function' in program || hasInlineFile)) ? { files: true, language: 'node' } : undefined;
  const wanted = usesFiles ? ({ files: true } as const) : requirements ? { requirements } : undefined;
  if ('function' in program) return { ...wanted, language: 'python', needsArrow: true };
  return requirements === 'auto' ? { ...wanted, keepsNodePackages: true } : wanted;
}

function refuseUnusable(spec: TaskSpec, program: Program, at: string, refuse: ReportProblem): void {
  const refuseFields = (fields: (keyof TaskSpec)[], message: string): void => {
    for (const field of fields) if (spec[field] !== undefined && spec[field] !== false) refuse(`${at}.${field}`, message);
  };
  if (!runsUserCode(program)) refuseFields(['env', 'secrets', 'bind', 'requirements'], 'is for functions, commands and modules');
  if ('operator' in program || 'module' in program) refuseFields(['forEach', 'inputs'], 'is for functions, commands and SQL');
  if (!hasOwnProcess(program)) refuseFields(['grace'], 'is for functions and commands');
  if ('operator' in program && program.operator !== 'sort') refuseFields(['cache'], 'is not for this operator, which always runs');
  if ('operator' in program) refuseFields(['mayFail'], 'would leave out records of an operator');
  if ('sql' in program || !readsTables(program)) refuseFields(['batches'], 'is for functions, and for commands with "stdin"');
  if ('command' in program && typeof spec.batches === 'number' && !(typeof spec.input === 'object' && spec.input.files))
    refuse(`${at}.batches`, 'must be true, since a command reads its part as a stream');
  if (Array.isArray(spec.requirements) && (spec.run.module ?? spec.run.typescript))
    refuse(`${at}.requirements`, 'lists Python packages; TypeScript takes its libraries from package.json');
  if (spec.forEach !== undefined) refuseFields(['batches'], 'can\'t be combined with "forEach", where each instance gets the whole input');
  if (spec.forEach !== undefined && spec.instances !== 'auto')
    refuse(`${at}.instances`, 'follows from "forEach"; leave it out, or use "atOnce"');
  if (!('function' in program)) refuseFields(['cursor'], 'is for functions; for a database, use "since" in the "input"');
  if (spec.cursor)
    refuseFields(['forEach', 'batches', 'gang', 'cache', 'when'], 'can\'t be combined with "cursor", which needs one call in each run');
  if (spec.cursor && spec.instances !== 'auto' && spec.instances > 1) refuse(`${at}.instances`, 'must be 1 with "cursor"');
  if (spec.cursor && spec.inputs?.cursor) refuse(`${at}.inputs.cursor`, 'has the name of the argument for the cursor; rename it');
  if (spec.gang) refuseFields(['atOnce', 'mayFail'], 'can\'t be combined with "gang", whose instances run and fail together');
  if (!readsTables(program) && !spec.inputs) refuseFields(['types'], 'is for programs that read tables');
  if (spec.when)
    refuseFields(['checks', 'result', 'cache'], 'can\'t be used with "when", because the task runs after publishing or instead of it');
}
