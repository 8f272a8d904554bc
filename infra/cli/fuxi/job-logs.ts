/** `feitian job logs`: prints the logs that the nodes have now, or follows them until the job has ended. */
import type { Command } from 'commander';
import { shellWord } from '../../../services/base/shell-words.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { warnUnreachable } from '../../connect/dayu.ts';
import { withTemporal } from '../../connect/temporal.ts';
import { type AttemptLog, attemptLogs } from '../../operations/attempt-logs.ts';
import { JOB_AND_BACKFILL_TYPES, requireJob } from '../../operations/existing-job.ts';
import { say } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { writeOut } from '../../terminal/stdio.ts';
import { formatCount, quantity } from '../../terminal/units.ts';
import { wholeNumber } from '../shared/arguments.ts';
import { verb } from '../shared/verb.ts';
import { followOutput, type Output } from './follow-output.ts';
import { printable, redrawsOf } from './output-lines.ts';

const REPLY_BYTES_MAX = 1_048_576;

interface LogsOptions extends VerbOptions {
  task?: string;
  instance?: number;
  follow?: boolean;
}

export function registerLogs(job: Command): void {
  verb(
    job,
    'logs <id>',
    'what attempts have printed',
    'feitian job logs wordcount-1a2b3c --task map --instance 3',
    'feitian job logs wordcount-1a2b3c --follow',
  )
    .option('--task <task>', 'of one task only')
    .option('--instance <n>', 'of one instance only', wholeNumber)
    .option('-f, --follow', 'keep printing until the job has ended; with --json, one object for each line')
    .answer(
      (id: string, options: LogsOptions) => (options.follow ? followLogs(id, options) : fetchLogs(id, options)),
      (logs, _id, { instance }) =>
        logs
          .filter(({ text }) => text !== '' || instance !== undefined)
          .map(describeLog)
          .join('\n'),
    );
}

async function fetchLogs(id: string, { dir, json, task, instance }: LogsOptions): Promise<AttemptLog[]> {
  const { runId } = await withTemporal(dir, (client) => requireJob(client, id));
  const { logs, silent, omittedLogs } = await withClusterConnection(dir, (connection) =>
    attemptLogs(connection, { runId, task, instance }),
  );
  if (silent.length > 0) warnUnreachable(silent);
  if (omittedLogs > 0) say(`warning: this leaves out ${quantity(omittedLogs, 'log')}; choose fewer with --task or --instance`);
  if (logs.length === 0 && !json) sayNoLogs(id);
  return logs;
}

const sayNoLogs = (id: string): void =>
  say(`feitian: no node has a log of such an attempt; see what ran, or why nothing did, with: feitian job status ${shellWord(id)}`);

/** A file or a pipe gets the text as the program wrote it. */
function describeLog({ task, instance, attempt, node, state, text }: AttemptLog): string {
  const body = text.replace(/\n$/, '');
  const shown = process.stdout.isTTY ? body.split('\n').flatMap(redrawsOf).map(printable).join('\n') : body;
  return `==> ${task} ${instance}, attempt ${attempt} on ${node}: ${state} <==\n${shown}`;
}

async function followLogs(id: string, { dir, json, task, instance }: LogsOptions): Promise<undefined> {
  let hasPrinted = false;
  const onOutput = async (outputs: Output[]): Promise<void> => {
    const lines = outputs.flatMap(json ? jsonLines : textLines);
    if (lines.length === 0) return;
    hasPrinted = true;
    await writeOut(`${lines.join('\n')}\n`);
  };
  const select = () => ({ task, instance, bytesMax: REPLY_BYTES_MAX });
  await withTemporal(dir, async (client) => {
    const run = await requireJob(client, id, JOB_AND_BACKFILL_TYPES);
    await withClusterConnection(dir, (connection) =>
      untilInterrupted(async (signal) => {
        await followOutput(client, connection, run, { select, onOutput, warn: (text) => say(`feitian: ${text}`), signal });
        if (!hasPrinted && !json && !signal.aborted) sayNoLogs(id);
      }),
    );
  });
}

function textLines({ label, missingBytes, lines }: Output): string[] {
  const gap = `[${formatCount(missingBytes)} bytes are missing here: only the beginning and the end of a long log are kept]`;
  return [...(missingBytes > 0 ? [gap] : []), ...lines.flatMap(redrawsOf)].map((line) => printable(`[${label}] ${line}`));
}

const jsonLines = ({ origin, missingBytes, lines }: Output): string[] =>
  [...(missingBytes > 0 ? [{ missingBytes }] : []), ...lines.map((text) => ({ text }))].map((each) =>
    JSON.stringify({ ...origin, ...each }),
  );
