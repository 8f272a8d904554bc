/** One server version for each minor version since Feitian's first, without gaps. Upgrades step through them, so only append. */
export const TEMPORAL_VERSIONS: readonly string[] = ['1.32.0'];
export const TEMPORAL_VERSION: string = TEMPORAL_VERSIONS.at(-1)!;

/** The gate serves this UI's API, so run `npm run test:all -- security/web-ui` with a new one. */
export const UI_VERSION = '2.54.1';

const minorOf = (version: string): number => Number(version.split('.')[1]);

/** The versions that all servers must run, in this order, to get from one version to another. */
export function versionSteps(from: string, to: string, known: readonly string[] = TEMPORAL_VERSIONS): string[] {
  const steps: string[] = [];
  for (let minor = minorOf(from) + 1; minor < minorOf(to); minor++)
    steps.push(known.find((each) => minorOf(each) === minor) ?? `1.${minor}.0`);
  return from === to ? [] : [...steps, to];
}

/** Why `wanted` must not run on data that `served` has written. Temporal is only compatible between successive minor versions. */
export function versionProblem(served: string, wanted: string): string | undefined {
  const distance = minorOf(wanted) - minorOf(served);
  if (distance > 1)
    return `Temporal ${wanted} would skip a minor version, because its data is from ${served}. First run all servers with FEITIAN_TEMPORAL_VERSION=${versionSteps(served, wanted)[0]}`;
  if (distance < -1)
    return `Temporal ${wanted} can't read data that ${served} has written. Set FEITIAN_TEMPORAL_VERSION=${served}, or restore an older backup`;
  return undefined;
}
