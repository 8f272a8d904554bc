import { runProgram } from '../../base/run-program.ts';
import { GIT_NODE_LABEL } from '../source-contract.ts';

const GIT_TIMEOUT_MS = 60_000;

/** A node offers to fetch commits only if it has Git. This runs Git, because macOS has that command also when Git is not installed. */
export async function sourceLabels(): Promise<Record<string, string>> {
  const hasGit = await runProgram('git', ['--version'], { timeoutMs: GIT_TIMEOUT_MS }).catch(() => undefined);
  return hasGit ? GIT_NODE_LABEL : {};
}
