/** Decides whether a release can read the cluster's data. */
import type { Release, Written } from '../upgrade-contract.ts';

/** Compares versions such as 20.9 and 20.20.2 by their numbers. */
export function compareVersions(a: string, b: string): number {
  const [left, right] = [a, b].map((version) => version.split('.').map((part) => Number.parseInt(part, 10)));
  return [0, 1, 2].map((index) => (left![index] ?? 0) - (right![index] ?? 0)).find((difference) => difference !== 0) ?? 0;
}

export const minorOf = (version: string): string => version.split('.').slice(0, 2).join('.');

/** What the data may contain once a host has run this release with this Temporal server. */
export function afterRunning(written: Written, release: Release, temporal: string): Written {
  const formats = { ...written.formats };
  for (const [name, { writes }] of Object.entries(release.formats)) formats[name] = Math.max(formats[name] ?? 0, writes);
  const isNewer = written.temporal === undefined || compareVersions(minorOf(temporal), written.temporal) > 0;
  return { formats, temporal: isNewer ? minorOf(temporal) : written.temporal };
}

/** The data that the release cannot read. Temporal does not promise that a server reads what the next minor version wrote. */
export function unreadable({ formats, temporal }: Written, release: Release): string[] {
  const found = Object.entries(formats)
    .filter(([name, format]) => format > (release.formats[name]?.reads ?? 0))
    .map(([name, format]) => `${name} data in format ${format}`);
  const isTemporalNewer = temporal !== undefined && compareVersions(temporal, minorOf(release.temporal.at(-1)!)) > 0;
  return isTemporalNewer ? [...found, `the data of Temporal ${temporal}`] : found;
}

/** Whether a new host, which runs the release with its newest Temporal, reads all data and writes no format that is not recorded. */
export function fitsCluster(written: Written, release: Release): boolean {
  if (written.temporal === undefined) return true; // no host was ever switched
  return unreadable(written, release).length === 0 && minorOf(release.temporal.at(-1)!) === written.temporal;
}
