/**
 * The name under which a current run of a job schedules an activity. Older workers lack these names, so Temporal retries until a worker answers that
 * honours the whole request. Raise the number when that changes in a release, and keep the old names for the runs that have them.
 */
export const versionedName = (activity: string): string => `${activity}V2`;

export const withVersionedNames = <Activities extends object>(activities: Activities): Activities => ({
  ...activities,
  ...Object.fromEntries(Object.entries(activities).map(([name, activity]) => [versionedName(name), activity])),
});
