import type { LogPage, LogQuery } from '../../../services/hosts/logs-contract.ts';
import { jobPattern, LogsReader, matchesName } from '../../supervisor/read-logs.ts';

/** Both keep a page far below Kuafu's limit for a message. */
const PAGE_CHARACTERS = 100_000;
const LINE_CHARACTERS_MAX = 64_000;
/** What a line costs in a page besides its text. */
const LINE_OVERHEAD = 50;
/** A search through long logs returns empty pages, so that the reader can tell it from a frozen host. */
const PAGE_MS_MAX = 500;

/** The next lines of the logs in a directory, by time. `processOf` names the process that runs a role. */
export async function readLogPage(
  directory: string,
  { names, sinceMs, job, cursor }: LogQuery,
  processOf: (role: string) => string | undefined,
): Promise<LogPage> {
  const isNamed = (process: string): boolean => names.length === 0 || names.some((name) => matchesName(process, name));
  const reader = new LogsReader(directory, (process) => isNamed(process) || names.map(processOf).includes(process), cursor);
  const ofJob = job === undefined ? undefined : jobPattern(job);
  // In a shared log, a line that names no single role, such as that of a crash, concerns all of them.
  const isOfOtherRole = (text: string): boolean => {
    const role = /^\{"level".{0,80}?"role":"([\w-]+)"/.exec(text)?.[1];
    return role !== undefined && processOf(role) !== undefined && !names.includes(role);
  };
  const untilMs = performance.now() + PAGE_MS_MAX;
  const lines: LogPage['lines'] = [];
  let [characters, hasMore] = [0, false];
  for await (const line of reader.read(sinceMs)) {
    if ((!ofJob || ofJob.test(line.text)) && (isNamed(line.process) || !isOfOtherRole(line.text))) {
      const text = line.text.length > LINE_CHARACTERS_MAX ? `${line.text.slice(0, LINE_CHARACTERS_MAX)} [truncated]` : line.text;
      lines.push({ ...line, text });
      characters += text.length + LINE_OVERHEAD;
    }
    hasMore = characters > PAGE_CHARACTERS || performance.now() > untilMs;
    if (hasMore) break;
  }
  return { lines, hasMore, cursor: reader.cursor(), processes: await reader.processes() };
}
