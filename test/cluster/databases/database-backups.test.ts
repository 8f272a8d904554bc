import { readdir, readFile, rename, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import { feitian } from '../../infra/feitian.ts';
import { useClusterForDatabases } from '../../services/rds/cluster-for-databases.ts';
import { commandsOf } from '../../services/rds/commands.ts';
import { until } from '../../services/rds/hosts.ts';
import { query } from '../../services/rds/writers.ts';

const cluster = useClusterForDatabases();
const { rds, refused } = commandsOf(cluster);

test('a database keeps its backups in object storage or a directory, and says when one is damaged or the backup store is away', {
  timeout: 600_000,
}, async () => {
  const {
    dir,
    cluster: { info },
  } = cluster();
  const { accessKeyId, secretAccessKey } = JSON.parse(await readFile(clusterLayoutOf(dir).s3KeyFile, 'utf8'));
  await writeFile(
    join(dirname(dir), 'credentials'),
    `[default]\naws_access_key_id = ${accessKeyId}\naws_secret_access_key = ${secretAccessKey}\n`,
  );
  const place = `s3://vault/databases?endpoint=${info.oss!.endpoint}&region=local`;
  expect(await refused('create', 'kept', '--backups', place)).toContain('there is no such bucket');
  await feitian(['oss', 'mb', 'vault', '--dir', dir]);
  await query(await rds('create', 'kept', '--backups', place), 'create table notes as select 7 as n');

  const directory = join(dirname(dir), 'backups');
  const copy = await rds('restore', 'kept', 'kept-here', '--to', 'latest', '--backups', directory);
  expect(await query(copy, 'select n from notes')).toEqual([{ n: 7 }]);
  const base = (await readdir(directory, { recursive: true })).find((name) => name.endsWith('files.tar.gz'))!;
  await writeFile(join(directory, base), (await readFile(join(directory, base))).fill(0, 5_000, 5_100));
  expect(await refused('restore', 'kept-here', '--to', 'latest')).toContain('cannot be used');

  await rename(directory, `${directory}-away`);
  expect(await refused('remove', 'kept-here')).toContain('was not removed, because it has no last backup');
  await until('an answer', () => query(copy, 'select 1'));
  await Promise.all([rds('remove', 'kept-here', '--force'), rds('remove', 'kept')]);
});
