/** The only release whose open runs and processes work beside those of this one. */
export const LAST_RELEASE = { version: '0.5.0', commit: '58dec837' };

/** The patch marker with which a job of this release begins. No other marker says anything about its version. */
export const VERSION_MARKER = 'release-0.6';

/** A job of the last release begins with one of these. All but the first two mean that it began while hosts were upgraded. */
export const LAST_RELEASE_MARKERS = ['one-plan', 'sources', 'dbt', 'many-tasks', 'mirrors', 'cache-keys', 'job-version-7', 'quick-steps'];

/** Its jobs ask for these labels of a node. */
export const LAST_RELEASE_NODE_LABELS: Record<string, string> = {
  ...Object.fromEntries(
    [
      ...['tables', 'projects', 'stages', 'files', '0-4', 'archives', 'copy-types'],
      ...['duckdb', 'differences', 'call-cache', 'keyed-queries'],
    ].map((name) => [`feitian.${name}`, 'on']),
  ),
  'feitian.slots': 'yes',
};
