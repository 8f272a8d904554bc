/** What the program of a release does on a host that still runs another one. Each task can be repeated, and can run on two hosts at once. */
import { messageOf } from '../../../services/base/errors.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { compareVersions } from '../../../services/hosts/core/compatibility.ts';
import type { Task } from '../../../services/hosts/upgrade-contract.ts';
import { migrateDatabase } from '../../database.ts';
import { controlOf, type Host, hasUnit } from '../../directory/host-file.ts';
import { describeOlderRuns } from '../../last-release/older-runs.ts';
import { LAST_RELEASE } from '../../last-release/release.ts';
import { databaseUrl, preparePostgresHost } from '../../postgres/on-host.ts';
import { ensureServerPrograms } from '../../setup/temporal-server.ts';
import { excludeFromNeedrestart } from '../../systemd/needrestart.ts';
import { workflowBundle } from '../../temporal/workflow-bundle.ts';
import { prepareDatabases } from '../../temporal-server/databases.ts';
import { prepareTemporalHost, temporalClientConfig } from '../../temporal-server/on-host.ts';
import { idOfProgram } from '../programs.ts';
import type { Answer } from './run-task.ts';

export async function performTask(host: Host, task: Task): Promise<Answer> {
  switch (task.kind) {
    case 'prepare':
      return await prepare(host, task.temporal).catch((error) => ({ refusal: messageOf(error) }));
    case 'replay':
      return await replay(host);
    case 'migrate':
      await migrateDatabase(databaseUrl(host));
      return {};
    case 'schema':
      await prepareDatabases(databaseUrl(host), await ensureServerPrograms(task.temporal));
      return {};
  }
}

/** Every host gets all programs, because any may become a control host. */
async function prepare(host: Host, temporal: readonly string[]): Promise<Answer> {
  const running = idOfProgram(host.program);
  if (compareVersions(running, LAST_RELEASE.version) < 0)
    return { refusal: `it runs ${running}. Upgrade the hosts to ${LAST_RELEASE.version} first` };
  await preparePostgresHost();
  await prepareTemporalHost();
  for (const version of temporal) await ensureServerPrograms(version);
  if (hasUnit(host)) await excludeFromNeedrestart();
  if (controlOf(host)) await workflowBundle(silentLogger);
  return {};
}

async function replay(host: Host): Promise<Answer> {
  const { connectClient } = await import('../../temporal/connect.ts');
  const { describeReplayFailures, replayRunning } = await import('../../temporal/replay-running.ts');
  const client = await connectClient(temporalClientConfig(host));
  try {
    const refusal = await describeOlderRuns(client);
    if (refusal) return { refusal };
    const { failures } = await replayRunning(client, new AbortController().signal);
    if (failures.length === 0) return {};
    return { refusal: `that version cannot continue these workflows. Let them end, or cancel them:\n${describeReplayFailures(failures)}` };
  } finally {
    await client.connection.close();
  }
}
