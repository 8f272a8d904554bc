import { messageOf } from '../base/errors.ts';
import { runProgram, type UserIds } from '../base/run-program.ts';

const REFUSAL = /FATAL: /;

/** The names of the parameters that the Postgres in the directory `bin` does not know, or whose values it rejects. */
export async function rejectedParameters(
  bin: string,
  parameters: Readonly<Record<string, string>>,
  runAs: UserIds | undefined,
): Promise<string[]> {
  const rejected: string[] = [];
  for (const [name, value] of Object.entries(parameters)) {
    // With -C, Postgres reads its settings, prints one and exits.
    const args = ['-C', 'port', '-D', '/', '--config-file=/dev/null', '-c', `${name}=${value}`];
    await runProgram(`${bin}/postgres`, args, { timeoutMs: 60_000, cwd: '/', env: { LC_ALL: 'C' }, ...runAs }).catch((error) => {
      if (!REFUSAL.test(messageOf(error.cause ?? error))) throw error;
      rejected.push(name);
    });
  }
  return rejected;
}
