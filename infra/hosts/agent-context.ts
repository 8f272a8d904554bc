import type { Logger } from '../../services/base/log.ts';
import type { Implementation, KuafuClient } from '../../services/kuafu/contract.ts';
import type { NuwaClient } from '../../services/nuwa/contract.ts';
import type { ProcessIdentity } from '../../services/zhongkui/contract.ts';
import type { Host, HostFile } from '../directory/host-file.ts';
import type { Supervisor } from '../supervisor/supervisor.ts';

/** What the modules of a host's agent share. */
export interface AgentContext {
  /** Always current: a host can gain and lose the control roles while its agent runs. */
  readonly host: Host;
  readonly supervisor: Supervisor;
  readonly identity: ProcessIdentity;
  readonly log: Logger;
  /** Aborts when the agent stops. */
  readonly signal: AbortSignal;
  /** Resolves once the agent has reached Nuwa. Its RPC server answers before that. */
  readonly connected: Promise<{ nuwa: NuwaClient; kuafu: KuafuClient }>;
  /** What keeps the host from running as planned, as sentences. Empty when every planned process is ready and runs `host.program`. */
  problems(): string[];
  /** Changes `host.json`. With another `program`, the agent exits, and that of the new program replaces the processes one by one. */
  update(change: Partial<HostFile>): Promise<void>;
}

/** Starts a module's background work, and returns the RPC services that it offers at the agent's port. Must not wait for Nuwa. */
export type AgentModule = (agent: AgentContext) => Implementation[] | Promise<Implementation[]>;
