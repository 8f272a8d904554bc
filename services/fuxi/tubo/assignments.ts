/** Builds what a runner gets for one attempt: the batch's fields, the instance's values of `forEach`, and the program's variables and secrets. */

import { hasCode } from '../../base/errors.ts';
import { proxiesWithLogin } from '../../base/proxy-for.ts';
import { currentTrace } from '../../base/trace.ts';
import { trustVariables } from '../../base/trust.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { readExisting, type Secrets } from '../../secrets/client.ts';
import type { BatchRequest } from '../batch-contract.ts';
import { FuxiError, type InstanceValues, usesConnection } from '../contract.ts';
import { withTypedLiterals } from '../core/columns/value-types.ts';
import { valueText } from '../core/document/for-each.ts';
import { eachVariableOf, fillCommand } from '../core/document/placeholders.ts';
import type { SliceOrder } from '../files-contract.ts';
import { storageFailure } from '../runner/failures.ts';
import type { AttemptAssignment } from '../runner/messages.ts';
import type { Checkpoint, CheckpointStore } from './checkpoint-store.ts';
import type { Container } from './container.ts';
import { downloadSettings, downloadsForUser } from './download-settings.ts';
import { joinGang } from './gang.ts';
import type { RunnerProcess } from './runner-process.ts';

export interface AssignmentServices {
  pangu: PanguClient;
  secrets: Pick<Secrets, 'read'>;
  /** The address under which other nodes reach this one. */
  host: string;
  caFile?: string | undefined;
}

/** The variables that Tubo itself sets for an attempt, and its values of `forEach`. */
export interface InstanceSettings {
  variables: Record<string, string>;
  values: InstanceValues | undefined;
  checkpoint?: Checkpoint | undefined;
}

interface TaskSecrets {
  /** The values of the task's own secrets, by variable. */
  variables: Record<string, string>;
  /** The values of all secrets of the job. */
  masked: string[];
}

/** How many files with values a node keeps in memory. */
const VALUE_FILES_MAX = 4;

export class Assignments {
  readonly #services: AssignmentServices;
  readonly #valueFiles = new Map<string, Promise<InstanceValues[]>>();
  /** Secrets are cached per runner: its program keeps the values that it started with, so those must stay masked after a secret is changed. */
  readonly #secrets = new WeakMap<RunnerProcess, { task: string } & TaskSecrets>();

  constructor(services: AssignmentServices) {
    this.#services = services;
  }

  /** Waits until the instance's gang has an address, if it has a gang. `store` is given if it may have a checkpoint. Errors: StorageFailed. */
  async settingsOf(
    request: BatchRequest,
    instance: number,
    devices: readonly string[] | undefined,
    signal: AbortSignal,
    store?: CheckpointStore,
  ): Promise<InstanceSettings> {
    try {
      const planned = await this.#valuesOf(request, instance);
      const values =
        planned && request.valueTypes && request.program.kind === 'command' ? withTypedLiterals(planned, request.valueTypes) : planned;
      const gang = await joinGang(request, instance, this.#services, signal, async () => store?.find());
      const variables = {
        ...request.variables,
        ...(request.program.kind === 'function' ? {} : variablesOfValues(values)),
        ...(devices ? { CUDA_VISIBLE_DEVICES: devices.join(',') } : {}),
        ...gang.variables,
      };
      return { variables, values, checkpoint: gang.checkpoint };
    } catch (error) {
      throw storageFailure(error, 'prepare the attempt');
    }
  }

  /** Errors: SecretNotFound, StorageFailed. */
  async assign(
    request: BatchRequest,
    attempt: Pick<AttemptAssignment, 'instance' | 'attempt' | 'logFile' | 'saved' | keyof SliceOrder>,
    { variables, values }: InstanceSettings,
    { container, runner }: { container: Container; runner: RunnerProcess },
  ): Promise<AttemptAssignment> {
    const { job, task, resources, program, input, sideInputs, output, package: archive, programs, files, network } = request;
    const { fileInputs, fixedPaths, isDivided, narrowing, checks, callIntervalsMs } = request;
    const { image, libraryEnvironment } = container;
    const unpacked = archive !== undefined || container.hasOnlyProject ? 'package' : (programs ?? files) !== undefined ? 'sent' : undefined;
    const { variables: secrets, masked: ofSecrets } = await this.#secretsOf(request, runner);
    const downloads = downloadsForUser(program) ? await downloadSettings(process.env) : undefined;
    const masked = [...ofSecrets, ...proxiesWithLogin(downloads?.proxies ?? {})];
    const env = withSearchPaths({ ...request.env, ...secrets }, libraryEnvironment);
    const { caFile } = this.#services;
    return {
      ...{ job, task, resources, input, output, fileInputs, fixedPaths, isDivided, narrowing, checks, callIntervalsMs, ...attempt },
      program: values && program.kind === 'command' ? { ...program, command: fillCommand(program.command, values) } : program,
      ...(sideInputs ? { sideInputs } : {}),
      ...(request.followers && attempt.attempt === 1 && { followers: request.followers }),
      ...(unpacked ? { unpacked } : {}),
      ...(image ? { image } : {}),
      ...(network === false ? { network } : {}),
      ...(values ? { values } : {}),
      ...(request.valueTypes ? { valueTypes: request.valueTypes } : {}),
      ...(Object.keys(variables).length > 0 ? { variables } : {}),
      ...(Object.keys(env).length > 0 ? { env } : {}),
      ...(usesConnection(program) || Object.keys(trustVariables(env, caFile)).length > 0 ? { caFile } : {}),
      ...(downloads ? { downloads } : {}),
      ...(masked.length > 0 ? { masked } : {}),
      trace: currentTrace(),
    };
  }

  async #valuesOf({ instanceValues: given }: BatchRequest, instance: number): Promise<InstanceValues | undefined> {
    if (typeof given !== 'string') return given?.[instance];
    const reading =
      this.#valueFiles.get(given) ?? this.#services.pangu.readFile(given).then((bytes) => JSON.parse(String(bytes)) as InstanceValues[]);
    this.#valueFiles.set(given, reading);
    if (this.#valueFiles.size > VALUE_FILES_MAX) this.#valueFiles.delete(this.#valueFiles.keys().next().value!);
    try {
      return (await reading)[instance];
    } catch (error) {
      this.#valueFiles.delete(given);
      throw error;
    }
  }

  async #secretsOf(request: BatchRequest, runner: RunnerProcess): Promise<TaskSecrets> {
    const { job, secrets = {}, otherSecrets = [] } = request;
    if (!request.secrets && !request.otherSecrets) return { variables: {}, masked: [] };
    const task = `${job.runId}/${request.task}`;
    const known = this.#secrets.get(runner);
    if (known?.task === task) return known;
    const [own, others] = await Promise.all([
      this.#services.secrets.read(job.quotaGroup!, Object.values(secrets)),
      readExisting(this.#services.secrets, job.quotaGroup!, otherSecrets),
    ]).catch((error) => {
      throw hasCode(error, 'UnknownSecret', 'UnreadableSecret')
        ? new FuxiError('SecretNotFound', error.reason)
        : storageFailure(error, 'read the secrets');
    });
    const variables = Object.fromEntries(Object.entries(secrets).map(([variable, reference]) => [variable, own[reference]!]));
    const found = { task, variables, masked: [...Object.values(own), ...others] };
    this.#secrets.set(runner, found);
    return found;
  }
}

const variablesOfValues = (values: InstanceValues = {}): Record<string, string> =>
  Object.fromEntries(Object.entries(values).map(([name, value]) => [eachVariableOf(name), valueText(value)]));

/** A search path that the user sets, such as PYTHONPATH, comes before that of the libraries, and does not replace it. */
function withSearchPaths(own: Record<string, string>, libraries: Record<string, string>): Record<string, string> {
  const joined = Object.entries(libraries).flatMap(([name, value]) =>
    name.endsWith('PATH') && own[name] ? [[name, `${own[name]}:${value}`]] : [],
  );
  return { ...libraries, ...own, ...Object.fromEntries(joined) };
}
