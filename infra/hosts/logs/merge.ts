/** Merges the logs of several hosts by time. A host that stops answering holds up the others only once, and later continues where it stopped. */

import { pause } from '../../../services/base/pause.ts';
import type { LogCursor, LogPage } from '../../../services/hosts/logs-contract.ts';
import type { LogLine } from '../../supervisor/read-logs.ts';
import { isKeyRefused } from '../status/ask-report.ts';

export interface LogSource {
  host: string;
  read(cursor: LogCursor): Promise<LogPage>;
}

export interface MergeOptions {
  /** If set, new lines are polled at this interval until the signal aborts. */
  followMs?: number | undefined;
  signal: AbortSignal;
  /** Called before the first line, with the names of the logs of the hosts that answer. */
  onStart?(processes: string[]): void;
  onSilent(host: string, error: unknown): void;
  onBack(host: string): void;
}

interface Feed extends LogSource, LogPage {
  isSilent?: boolean;
  isReading?: boolean;
}

export async function* mergeLogs(sources: readonly LogSource[], options: MergeOptions): AsyncGenerator<LogLine> {
  const { followMs, signal, onStart, onSilent, onBack } = options;
  const feeds = sources.map((source): Feed => ({ ...source, lines: [], cursor: {}, hasMore: true, processes: [] }));
  let refusal: unknown;
  const fill = async (feed: Feed): Promise<void> => {
    if (feed.isReading || feed.lines.length > 0) return;
    feed.isReading = true;
    try {
      do Object.assign(feed, await feed.read(feed.cursor));
      while (feed.hasMore && feed.lines.length === 0 && !signal.aborted);
      if (feed.isSilent) onBack(feed.host);
      feed.isSilent = false;
    } catch (error) {
      if (isKeyRefused(error)) refusal = error;
      if (!feed.isSilent && !signal.aborted) onSilent(feed.host, error);
      feed.isSilent = true;
    }
    feed.isReading = false;
  };

  await Promise.all(feeds.map(fill));
  onStart?.([...new Set(feeds.flatMap(({ processes }) => processes))].sort());
  while (!signal.aborted) {
    let first: Feed | undefined;
    for (const feed of feeds) if (feed.lines[0] && (!first || feed.lines[0].atMs < first.lines[0]!.atMs)) first = feed;
    if (first) {
      yield { host: first.host, ...first.lines.shift()! };
      if (first.hasMore) await fill(first);
      continue;
    }
    if (refusal && feeds.every(({ isSilent }) => isSilent)) throw refusal;
    if (followMs === undefined) return;
    await pause(followMs, signal);
    await Promise.all(feeds.map((feed) => (feed.isSilent ? void fill(feed) : fill(feed))));
  }
}
