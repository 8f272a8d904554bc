/** What only MySQL and MariaDB have. */
import { expect, test } from 'vitest';
import { eventually } from '../../../helpers/eventually.ts';
import type { Harness } from './harness.ts';

export function mysqlTests(h: Harness): void {
  test.each(['MyISAM', h.product === 'mysql' ? 'Aria' : 'ARCHIVE', 'MEMORY'])('an export to the engine %s is refused', async (engine) => {
    await h.query(`create table in_${engine} (id int) engine ${engine}`);
    await expect(h.write({ table: `in_${engine}` }, '(select 1 as id)')).rejects.toThrow(/^Refused: .*no transactions/);
  });

  test('a merge without an index is refused, and works after the advised statement', async () => {
    const target = { table: await h.table('id int'), key: ['id'] };
    const message = await h.write(target, '(select 1 as id)').then(() => 'accepted', String);
    await h.query(message.split('run: ')[1]!);
    expect(await h.write(target, '(select 1 as id)')).toEqual({ rows: 1, notes: [] });
  });

  test('values that the server would cut off are refused', async () => {
    await expect(h.write({ table: h.newName() }, "(select repeat('a', 17000000) as v)")).rejects.toThrow(/^Refused: .*max_allowed_packet/);
  });

  test('a cached list of transactions is not trusted', async () => {
    const source = { table: await h.table('at timestamp(6)'), since: 'at' };
    const poll = (): Promise<unknown> => h.query('select * from information_schema.innodb_trx');
    const writer = await h.client();
    await poll();
    const timer = setInterval(poll, 10);
    h.defer(async () => clearInterval(timer));
    await writer.query(`begin; insert into ${source.table} values (now(6))`);
    expect(String((await h.read(source)).notes)).toMatch(/keeps reading innodb_trx|transaction is open/);
  });

  test('the row of a statement that waits for a table is not lost', async () => {
    const source = { table: await h.table('at timestamp(6)'), since: 'at' };
    const other = await h.table('id int', 'values (1)');
    const [locker, writer] = [await h.client(), await h.client()];
    await locker.query(`lock tables ${other} write`);
    const writing = writer.query(`begin; insert into ${source.table} select now(6) from ${other}`);
    const waited = "select 1 from information_schema.processlist where info like 'insert%' and time >= 5";
    await eventually(async () => expect(await h.query(waited)).toHaveLength(1));
    const whileWaiting = await h.read(source);
    await locker.query('unlock tables');
    await writing;
    const whileOpen = await h.read(source);
    await writer.query('commit');
    for (const { cursor } of [whileWaiting, whileOpen]) expect(await h.duck(`from ${(await h.read(source, cursor)).rows}`)).toHaveLength(1);
  });
}
