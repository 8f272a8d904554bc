/**
 * Takes over the processes that a dead launcher has left running, so that the cluster's users notice nothing. The new launcher plans the cluster as a
 * start does, adopts each planned process that still runs, and starts the others. It uses the old launcher's options and settings, which are in
 * `record.ready` once that launcher's cluster has been ready.
 */
import { isSameProcess, killProcessGroup } from '../../services/base/process.ts';
import { endProcesses } from '../supervisor/end-processes.ts';
import { adoptProcessRun, type ProcessSpec, processName } from '../supervisor/process-run.ts';
import type { Supervisor } from '../supervisor/supervisor.ts';
import type { LauncherRecord } from './launcher-record.ts';

type RecordedProcess = LauncherRecord['processes'][number];
type ReadyCluster = NonNullable<LauncherRecord['ready']>;

const isSetting = (name: string): boolean => /^(FEITIAN|TEMPORAL)_/.test(name);

/** The variables that decide what a launcher starts. Only these go into its record on disk, because others may be secrets of the user. */
export const clusterVariablesOf = (env: Readonly<Record<string, string>>): Record<string, string> =>
  Object.fromEntries(Object.entries(env).filter(([name]) => isSetting(name)));

export class Adoption {
  readonly record: LauncherRecord & { ready: ReadyCluster };
  /** Running processes that are not adopted yet, by name. */
  readonly #unadopted: Map<string, RecordedProcess>;

  private constructor(record: LauncherRecord & { ready: ReadyCluster }, running: readonly RecordedProcess[]) {
    this.record = record;
    this.#unadopted = new Map(running.map((each) => [each.name, each]));
  }

  /** Undefined if the cluster needs a fresh start: nothing runs, it was starting or stopping, or it runs another build of Feitian. */
  static async find(record: LauncherRecord | undefined, own: Pick<ReadyCluster, 'dir' | 'build'>): Promise<Adoption | undefined> {
    const ready = record?.ready;
    if (!ready || ready.dir !== own.dir || ready.build !== own.build) return undefined;
    const running: RecordedProcess[] = [];
    for (const each of record.processes)
      if (await isSameProcess(each.pid, each.startTime)) running.push(each);
      else await killProcessGroup(each.pid, each.startTime);
    return running.length > 0 ? new Adoption({ ...record, ready }, running) : undefined;
  }

  get unadopted(): RecordedProcess[] {
    return [...this.#unadopted.values()];
  }

  /** Replaces this process's settings with those of the old launcher. */
  useSettings(): void {
    for (const name of Object.keys(process.env)) if (isSetting(name)) delete process.env[name];
    Object.assign(process.env, this.record.ready.settings);
  }

  /** Adopts the process if it still runs, and otherwise starts it. Errors: StartFailed. */
  async start(supervisor: Supervisor, spec: ProcessSpec): Promise<void> {
    const name = processName(spec.role, spec.node ?? spec.instance);
    const running = this.#unadopted.get(name);
    const stillRuns = running && (await isSameProcess(running.pid, running.startTime));
    this.#unadopted.delete(name);
    if (stillRuns) supervisor.adopt(spec, adoptProcessRun(running, running.address), running.readySinceMs);
    else await supervisor.start(spec);
  }

  /** Stops the running processes that the plan lacks, such as a Prometheus that has been removed from PATH. */
  async stopUnadopted(): Promise<void> {
    await endProcesses(this.unadopted);
    this.#unadopted.clear();
  }
}
