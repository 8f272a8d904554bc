/** A function with `cache.by` gets 100 changed rows among a million, and gives vectors of 384 floats. Its peer is a merge of 100 such rows. */
import { deepStrictEqual } from 'node:assert';
import type { TestCluster } from '../../helpers/cluster.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';
import { untilQuiet } from '../host-load.ts';
import type { Row } from '../main.ts';
import { secondsOf } from '../models.ts';

const CHANGES = 100;

const EMBED = `import numpy as np, pyarrow as pa
def embed(table):
    values = np.random.default_rng().random(table.num_rows * 384, np.float32)
    return table.append_column('vector', pa.FixedSizeListArray.from_arrays(values, 384)).drop_columns('text')`;

export async function compareKeys(test: TestCluster, rows: number): Promise<Row> {
  const { run, sql } = shortJobs(() => test);
  const storedBytes = async (): Promise<number> => (await test.pangu.usage('/')).storedBytes;
  const isChanged = `id % ${rows / CHANGES} = 7`;
  const embed = {
    run: { python: 'embed.py#embed' },
    input: { table: 'chunks' },
    batches: 64,
    cache: { by: ['id'] },
    output: { table: 'vectors' },
  };
  const embedAll = () => run({ embed }, { name: 'embed', files: { 'embed.py': EMBED, 'requirements.txt': 'numpy\n' } });

  const chunks = `select id, repeat(md5(id::text) || ' ', 1 + (hash(id) % 10)::int) as text, 0 as round from range(${rows}) t(id)`;
  await run({ chunks: query(chunks, { output: { table: 'chunks' } }) });
  const emptyBytes = (await test.pangu.usage('/.odps/tables')).storedBytes;
  const firstSeconds = await secondsOf(embedAll);
  const tableBytes = (await test.pangu.usage('/.odps/tables')).storedBytes - emptyBytes;

  await sql(`update chunks set round = 1 where ${isChanged}`);
  await untilQuiet();
  const [before, seconds] = [await storedBytes(), await secondsOf(embedAll)];
  const addedBytes = (await storedBytes()) - before;
  deepStrictEqual(await sql('select count(*)::int, sum(round)::int from vectors'), [[rows, CHANGES]]);

  await run({ rows: query(`select * replace (2 as round) from vectors where ${isChanged}`, { output: '/changed' }) });
  await untilQuiet();
  const mergeSeconds = await secondsOf(() => run({ rows: query("from '/changed'", { output: { table: 'vectors', key: ['id'] } }) }));
  return {
    what: 'cache.by',
    figures: {
      'the table with its replicas, MiB': tableBytes / 2 ** 20,
      'seconds of the first run': firstSeconds,
      'what the second run adds / the table': addedBytes / tableBytes,
      'seconds of the second run': seconds,
      "the merge's seconds": mergeSeconds,
      'the second run / the merge': seconds / mergeSeconds,
    },
  };
}
