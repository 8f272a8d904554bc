/** Parses Linux's /proc files. The functions return undefined if the text is empty or has another format. */

/** Parses `/proc/meminfo`. Returns the memory that programs can use without swapping, which includes reclaimable file cache. */
export function memAvailableBytes(meminfo: string): number | undefined {
  const [, kib] = /^MemAvailable:\s+(\d+) kB$/m.exec(meminfo) ?? [];
  return kib === undefined ? undefined : Number(kib) * 1024;
}

/** Parses `/proc/net/dev` and sums up all interfaces. After two header lines, the format is `name: <bytes in> <7 more> <bytes out> <7 more>`. */
export function networkBytes(netDev: string): { in: number; out: number } | undefined {
  const lines = netDev.split('\n').filter((line) => line.includes(':'));
  if (lines.length === 0) return undefined;
  const sum = { in: 0, out: 0 };
  for (const line of lines) {
    const figures = line
      .slice(line.indexOf(':') + 1)
      .trim()
      .split(/\s+/)
      .map(Number);
    sum.in += figures[0] ?? 0;
    sum.out += figures[8] ?? 0;
  }
  return sum;
}
