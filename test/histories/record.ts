import { parseArgs } from 'node:util';
import { attachCluster } from '../../infra/cluster/launch.ts';
import { storeHistory } from './store.ts';

/**
 * Stores the history of one workflow run for test/workflows/replay.test.ts:
 *   npx tsx test/histories/record.ts --dir .feitian --id wordcount-1 --as fuxi-job-wordcount
 */
const { values } = parseArgs({ options: { dir: { type: 'string', default: '.feitian' }, id: { type: 'string' }, as: { type: 'string' } } });
if (!values.id || !values.as) {
  console.error('usage: npx tsx test/histories/record.ts --dir DIR --id WORKFLOW_ID --as <workflow type>-<what happened>');
  process.exit(2);
}
const { info } = await attachCluster(values.dir);
await storeHistory(info, values.id, values.as);
