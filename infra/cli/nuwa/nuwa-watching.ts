import { type Command, InvalidArgumentError } from 'commander';
import { type NuwaEvent, SESSION_TTL_MS_MAX, SESSION_TTL_MS_MIN } from '../../../services/nuwa/contract.ts';
import { print, printJson, SilentFailure } from '../../terminal/action.ts';
import { colors as pc } from '../../terminal/colors.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { formatMs } from '../../terminal/units.ts';
import { durationOption, positiveDuration, wholeNumber } from '../shared/arguments.ts';
import { asText } from '../shared/as-text.ts';
import { type NuwaOptions, nodePath, nuwaVerb, valueAsJson, withNuwa } from './nuwa-verb.ts';
import { runUnderLock } from './run-under-lock.ts';

/** `feitian nuwa watch`, which prints the changes of a path in Nuwa's tree, and `lock`, which runs a command under a lock. */
export function registerWatching(nuwa: Command): void {
  nuwaVerb(
    nuwa,
    'watch <path>',
    'print each change of a node, without gaps, until Ctrl-C; with --json one JSON document per line',
    'feitian nuwa watch --recursive /services',
    'feitian nuwa watch --recursive --after 1200 --json / | jq .path',
  )
    .option('-r, --recursive', 'also changes of everything below it')
    .option('--after <revision>', 'start after this revision instead of now', wholeNumber)
    .option('--count <n>', 'exit after this many changes', wholeNumber)
    .answer(watch);

  nuwaVerb(
    nuwa,
    'lock <path> <command...>',
    'run a command while holding a lock; exits with the exit code of the command',
    'feitian nuwa lock /locks/backup -- ./backup.sh --full',
    'feitian nuwa lock --shared --wait 30s /locks/table -- psql -c "select 1"',
  )
    .option('--shared', 'take a shared (read) lock: several can hold it at once, but not together with an exclusive one')
    .addOption(durationOption('--wait <time>', 'give up after this time, such as 30s'))
    .addOption(
      durationOption('--ttl <time>', 'lease time: others can get the lock this long after this host stops responding', '10s').argParser(
        sessionTtl,
      ),
    )
    .addOption(durationOption('--grace <time>', 'how long the command may take to exit after the lock is lost, before it is killed', '5s'))
    .addHelpText(
      'after',
      `
The command gets its fencing token in FEITIAN_FENCING_TOKEN: a number that grows each time this lock is granted. Whatever the lock
protects should reject a token lower than the highest it has seen. When the lock is lost (this host lost its connection or was
suspended, or somebody deleted the lock's node), the command and all its child processes get SIGTERM, and SIGKILL after --grace. The same
happens on SIGINT, SIGTERM and SIGHUP; the lock is then held until the command has ended. It also happens when "feitian" itself is killed
with SIGKILL, but then others can get the lock after --ttl, so keep --grace below half of --ttl. When the host crashes or is
suspended, only the fencing token protects you.`,
    )
    .answer(lock);
}

interface WatchFlags extends NuwaOptions {
  recursive?: boolean;
  after?: number;
  count?: number;
}

async function watch(path: string, flags: WatchFlags): Promise<void> {
  const { recursive = false, after, count = Number.POSITIVE_INFINITY } = flags;
  let left = count;
  if (left === 0) return;
  await untilInterrupted((signal) =>
    withNuwa(flags, async (client) => {
      const options = { recursive, signal, ...(after === undefined ? {} : { afterRevision: after }) };
      for await (const event of client.watch(nodePath(path), options)) {
        print(flags.json ? JSON.stringify(eventAsJson(event)) : eventLine(event));
        if (--left <= 0) return;
      }
    }),
  );
}

const eventAsJson = ({ value, ...event }: NuwaEvent): object => ({ ...event, ...(value ? valueAsJson(value) : {}) });

const PREVIEW_CHARACTERS = 100;

function eventLine({ revision, kind, path, value }: NuwaEvent): string {
  return `${pc.dim(`${revision}`)}  ${kind.padEnd(7)}  ${path}${value && value.length > 0 ? `  ${pc.dim(preview(value))}` : ''}`;
}

function preview(value: Uint8Array): string {
  const text = asText(value);
  if (text === undefined) return `${value.length} bytes`;
  // A value can contain any characters, also line breaks and terminal control codes.
  const line = text.replace(/\s+/g, ' ').replace(/\p{Cc}/gu, '?');
  return line.length > PREVIEW_CHARACTERS ? `${line.slice(0, PREVIEW_CHARACTERS)}…` : line;
}

interface LockFlags extends NuwaOptions {
  shared?: boolean;
  wait?: number;
  ttl: number;
  grace: number;
}

function sessionTtl(text: string): number {
  const ms = positiveDuration(text);
  if (ms >= SESSION_TTL_MS_MIN && ms <= SESSION_TTL_MS_MAX) return ms;
  throw new InvalidArgumentError(`not between ${formatMs(SESSION_TTL_MS_MIN)} and ${formatMs(SESSION_TTL_MS_MAX)}.`);
}

async function lock(path: string, command: string[], flags: LockFlags): Promise<void> {
  const { ttl: ttlMs, grace: graceMs, wait: waitMs } = flags;
  const outcome = await untilInterrupted((interrupted) =>
    withNuwa(
      flags,
      async (client) => {
        const timeoutSignals = waitMs === undefined ? [] : [AbortSignal.timeout(waitMs)];
        const held = await client
          .lock(nodePath(path), {
            mode: flags.shared ? 'shared' : 'exclusive',
            holder: `${command[0]} (pid ${process.pid})`,
            signal: AbortSignal.any([interrupted, ...timeoutSignals]),
          })
          .catch((error: unknown) => {
            if (interrupted.aborted) return undefined;
            if (timeoutSignals[0]?.aborted) throw new Error(`${nodePath(path)} is still held by others after ${formatMs(waitMs!)}`);
            throw error;
          });
        if (!held) return undefined;
        try {
          return { token: held.token, ...(await runUnderLock({ command, held, interrupted, graceMs })) };
        } finally {
          await held.release();
        }
      },
      { ttlMs },
    ),
  );
  if (!outcome) return;
  process.exitCode = outcome.exitCode;
  if (flags.json) printJson({ path: nodePath(path), ...outcome });
  if (!outcome.lost) return;
  process.stderr.write(`feitian: the lock was lost, and the command ended (${outcome.how})\n`);
  // The command did not hold the lock until its end, so exit code 0 would be wrong.
  if (outcome.exitCode === 0) throw new SilentFailure();
}
