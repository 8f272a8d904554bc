import { hostLogsService, type LogPage, type LogQuery } from '../../../services/hosts/logs-contract.ts';
import { implement } from '../../../services/kuafu/server.ts';
import type { Host } from '../../directory/host-file.ts';
import type { AgentModule } from '../agent-context.ts';
import { processesOf } from '../plan.ts';
import { readLogPage } from './read-page.ts';

export function readHostLogs(host: Host, query: LogQuery): Promise<LogPage> {
  // Any host may have been a control host, and still have those logs.
  const processes = processesOf({ ...host, control: [{ ...host.member, nuwaId: '' }] });
  return readLogPage(host.layout.logs, query, (role) => processes.find(({ roles }) => roles.some((each) => each === role))?.name);
}

export const logsModule: AgentModule = (agent) => [implement(hostLogsService, { read: (query) => readHostLogs(agent.host, query) })];
