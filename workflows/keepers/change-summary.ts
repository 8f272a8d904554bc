/** What a field of a database's or guest's record means to users. */
const SUBJECTS: Readonly<Record<string, string>> = {
  build: 'the build of Postgres',
  isReplicated: 'whether it has standbys',
  moveTo: 'the state of the migration',
  newExtensions: 'the extensions',
  nextPrimary: 'the state of the switchover',
  node: 'that it has left its node',
  nodes: 'where it runs',
  oldVersion: 'the state of the upgrade',
  snapshots: 'the list of snapshots',
  stuck: 'the failure',
  upgrade: 'the state of the upgrade',
  version: 'the version of Postgres',
};

/** Labels the update of a record in the Web UI's timeline. The first field of a change is its main one. */
export function changeSummary(change: object): string {
  const [field, value] = Object.entries(change)[0] ?? [''];
  if (field === 'wanted') return `record that it should be ${value}`;
  if (field === 'state' || field === 'phase') return `mark it as ${value ?? 'ready'}`;
  return `record ${SUBJECTS[field] ?? 'the settings'}`;
}
