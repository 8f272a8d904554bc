interface Versions {
  placements: readonly { version: string }[];
  desired?: { version: string } | undefined;
  rollout?: { version: string };
  releases: readonly { version: string }[];
}

/** The version that an app runs, or ran last. `placements` say what its nodes are assigned, and `desired` what Dayu should keep running. */
export function currentVersion({ placements, desired, rollout, releases }: Versions): string {
  return placements[0]?.version ?? desired?.version ?? rollout?.version ?? releases[0]!.version;
}
