/** `feitian job debug`: repeats a failed call in a temporary directory. */

import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hasCode } from '../../../../services/base/errors.ts';
import { remoteServices } from '../../../../services/fuxi/debug/remote-services.ts';
import { repeatCall } from '../../../../services/fuxi/debug/repeat-call.ts';
import type { FailedCall } from '../../../../services/fuxi/debug-contract.ts';
import type { FunctionProcess } from '../../../../services/fuxi/functions/function-process.ts';
import { createShortTmp, type ShortTmp } from '../../../../services/fuxi/tubo/short-tmp.ts';
import { withClusterConnection } from '../../../connect/cluster.ts';
import { withTemporal } from '../../../connect/temporal.ts';
import { say } from '../../../terminal/action.ts';
import type { VerbOptions } from '../../../terminal/answer.ts';
import { EXIT_INTERRUPTED } from '../../../terminal/interrupt.ts';
import { sanitizeText } from '../../../terminal/sanitize.ts';
import { adviseNewRun, failedCallsOf, findCall, findTask } from './find-call.ts';
import { provideCode } from './local-code.ts';

export interface SessionOptions extends VerbOptions {
  instance?: number;
  project?: string;
  port: number;
  debugger: boolean;
}

/** These say where this computer has its code and certificates, so they come from the user's shell, and never from the job. */
const LOCAL_VARIABLE =
  /^(PATH|HOME|TERM|VIRTUAL_ENV|PYTHON(PATH|HOME|BREAKPOINT)|NODE_(PATH|OPTIONS|EXTRA_CA_CERTS)|PGSSLROOTCERT|SSL_CERT_FILE|\w+_CA_BUNDLE|(LD|DYLD|PYENV|CONDA)_\w+)$/;
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

export async function debugCall(id: string, task: string, options: SessionOptions): Promise<{ instance: number; rows: number }> {
  const debugged = await withTemporal(options.dir, (client) => findTask(client, id, task, options.instance));
  return withClusterConnection(options.dir, async (connection) => {
    const call = await findCall(connection, debugged);
    const { program, container, fixedPaths } = call.request;
    const directory = realpathSync(mkdtempSync(join(tmpdir(), 'feitian-debug-')));
    let shortTmp: ShortTmp | undefined;
    const remove = (): void => {
      shortTmp?.remove();
      rmSync(directory, { recursive: true, force: true });
    };
    let running: FunctionProcess | undefined;
    const interrupt = (signal: NodeJS.Signals): void => {
      // The terminal sends Ctrl-C to pdb too, which then shows its prompt.
      if (signal === 'SIGINT' && running && options.debugger && program.language === 'python') return;
      void running?.kill();
      remove();
      process.exit(EXIT_INTERRUPTED);
    };
    for (const signal of SIGNALS) process.on(signal, interrupt);
    try {
      const services = remoteServices(failedCallsOf(connection, container.node), call, directory);
      shortTmp = createShortTmp(directory);
      services.shortTmpDirectory = shortTmp?.path;
      const location = await provideCode(debugged, program.function, options.project, services.workDirectory, fixedPaths);
      for (const line of describeCall(call, location.programDirectory)) say(sanitizeText(`feitian: ${line}`));
      const rows = await repeatCall(call, services, {
        location,
        env: environmentOf(call),
        hasDebugger: options.debugger,
        inspectorPort: options.port,
        stdout: options.json ? process.stderr.fd : process.stdout.fd,
        onStart: (started) => (running = started),
      });
      return { instance: call.instance, rows };
    } catch (error) {
      throw hasCode(error, 'InputNotFound') ? new Error(`the call can't be repeated: ${error.reason}; ${adviseNewRun(id)}`) : error;
    } finally {
      for (const signal of SIGNALS) process.off(signal, interrupt);
      remove();
    }
  });
}

function environmentOf({ request: { env = {}, secrets = {} }, timeZone }: FailedCall): Record<string, string> {
  const ofJob = Object.entries(env).filter(([name]) => !LOCAL_VARIABLE.test(name));
  const ofShell = Object.entries(process.env as Record<string, string>).filter(
    ([name]) => LOCAL_VARIABLE.test(name) || Object.hasOwn(secrets, name),
  );
  return Object.fromEntries([['TZ', timeZone], ...ofJob, ...ofShell]);
}

function describeCall({ request, instance, attempt, rows, headline }: FailedCall, directory: string): string[] {
  const { task, program, env = {}, secrets = {}, fileInputs, isDivided, image } = request;
  const unit = fileInputs?.rows ? 'file' : 'row';
  const range = rows && (rows.to - rows.from === 1 ? `${unit} ${rows.to}` : `${unit}s ${rows.from + 1} to ${rows.to}`);
  const unset = Object.keys(secrets).filter((name) => process.env[name] === undefined);
  const replaced = Object.keys(env).filter((name) => LOCAL_VARIABLE.test(name));
  return [
    `${task} ${instance}, attempt ${attempt}: ${headline}`,
    `calling ${program.function} of ${directory}${isDivided ? `, with ${range ? `${range} of the instance` : 'each batch of the attempt'}` : ''}`,
    ...(unset.length > 0 ? [`secrets are not fetched; if the call needs them, set ${unset.join(', ')}`] : []),
    ...(replaced.length > 0 ? [`taken from your shell, and not from the job: ${replaced.join(', ')}`] : []),
    ...(image ? ["the call runs without the task's image"] : []),
  ];
}
