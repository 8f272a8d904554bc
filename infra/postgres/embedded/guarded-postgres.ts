import { type GuardedProcess, startGuarded } from '../../supervisor/guarded-process.ts';
import { type PostgresHome, postgresCommand, postgresEnvironment } from './server.ts';

/** Starts a Postgres for a restore, guarded by a shell that stops it when this process dies. `settings` override the cluster's usual ones. */
export function startGuardedPostgres(
  home: PostgresHome,
  { port, settings, logFile }: { port: number; settings?: Readonly<Record<string, string>>; logFile: string },
): Promise<GuardedProcess> {
  const command = postgresCommand(home, port, settings);
  return startGuarded(command, { logFile, stopSignal: 'INT', env: postgresEnvironment(), ...home.programs.runAs });
}
