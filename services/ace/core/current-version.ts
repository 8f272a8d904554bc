interface Versions {
  placements: readonly { version: string }[];
  desired?: { version: string } | undefined;
  rollout?: { version: string };
  releases: readonly { version: string }[];
}

/** The version that an app runs, or ran last. */
export function currentVersion({ placements, desired, rollout, releases }: Versions): string {
  return placements[0]?.version ?? desired?.version ?? rollout?.version ?? releases[0]!.version;
}
