/**
 * The name under which a job schedules an activity. Workers of the last release lack these names, so Temporal retries until a worker of this one
 * answers. Raise the number with each release.
 */
export const versionedName = (activity: string, suffix = 'V3'): string => activity + suffix;

export const unversionedName = (name: string): string => name.replace(/V\d+$/, '');

/** The plain names serve local activities, and other workflows. */
export const withVersionedNames = <Activities extends object>(activities: Activities, suffix?: string): Activities => ({
  ...activities,
  ...Object.fromEntries(Object.entries(activities).map(([name, activity]) => [versionedName(name, suffix), activity])),
});

/** A worker allows this patch marker only while a new job must wait for an upgrade. */
export const UPGRADE_WAIT_MARKER = 'waits-for-upgrade';
