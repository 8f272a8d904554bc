import { runProgram } from '../../base/run-program.ts';
import { ARCHIVE_SOURCES_NODE_LABEL, SOURCES_NODE_LABEL } from '../source-contract.ts';

const GIT_TIMEOUT_MS = 60_000;

/** The labels for the kinds of sources that this node can fetch. It runs Git, because macOS has that command also when Git is not installed. */
export async function sourceLabels(): Promise<Record<string, string>> {
  const hasGit = await runProgram('git', ['--version'], { timeoutMs: GIT_TIMEOUT_MS }).catch(() => undefined);
  return { ...ARCHIVE_SOURCES_NODE_LABEL, ...(hasGit && SOURCES_NODE_LABEL) };
}
