import { condition, defineUpdate, setCurrentDetails, setHandler } from '@temporalio/workflow';
import { sql, table } from 'feitian/pipeline';

/** A larger change of any price waits for a person. */
const CHANGE_MAX = 0.2;

export async function prices(): Promise<void> {
  let state: 'computing' | 'waiting' | 'approved' = 'computing';
  const validator = (): void => {
    if (state !== 'waiting') throw new Error('nothing waits for an approval');
  };
  setHandler(defineUpdate('approve'), () => (state = 'approved'), { validator });

  const proposed = await sql`select name, list_price, round(1.5 * cost, 2) as price from ${table('/products.csv')}`.with({
    checks: { unique: ['name'], notNull: ['list_price', 'price'], rowsMin: 1 },
  });
  const changes = await sql`from ${proposed} where abs(price - list_price) > ${CHANGE_MAX} * list_price`.rows();
  if (changes.length > 0) {
    setCurrentDetails(`These changes need an approval:\n\n    ${JSON.stringify(changes)}`);
    state = 'waiting';
    await condition(() => state === 'approved');
  }
  await sql`select name, price from ${proposed} order by name`.publish({ path: '/prices', format: 'json' });
}
