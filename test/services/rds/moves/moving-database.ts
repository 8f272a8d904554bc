/** Takes the database of contents.ts through the operations that move its files, between builds with different versions of ICU. */

import { deepStrictEqual, match, notStrictEqual, ok, strictEqual } from 'node:assert';
import { existsSync } from 'node:fs';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { DatabaseStatus } from '../../../../infra/cli/rds/status.ts';
import { clusterLayoutOf } from '../../../../infra/directory/layout.ts';
import type { Random } from '../../../../services/base/random.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { feitian } from '../../../infra/feitian.ts';
import { until } from '../hosts.ts';
import { query } from '../writers.ts';
import { newestBuild, olderBuild } from './builds.ts';
import { type Access, addRows, amcheck, contentsOf, inDatabase, missedByKey, SCHEMA, SECOND_DATABASE, SECOND_SCHEMA } from './contents.ts';

export const MOVES = [
  'restart with another build',
  'major upgrade',
  'minor upgrade',
  'restore',
  'restore without a record of the build',
  'remove and restore',
  'add a standby',
  'a standby with another build takes over',
  'switchover',
  'leave',
  'remove the standby',
] as const;
export type Move = (typeof MOVES)[number];

const NAME = 'moving';
const VERSIONS = { first: 17, last: 18 };
const SLOT = 'captured';

export class MovingDatabase {
  readonly #dir: string;
  readonly #random: Random;
  #backups = '';
  #access!: Access;
  #publisherUrl = '';
  #orders = 0;

  /** `dir`: of a cluster with three nodes. */
  constructor(dir: string, seed: number) {
    this.#dir = dir;
    this.#random = seededRandom(seed);
  }

  async create(): Promise<void> {
    this.#backups = await mkdtemp(join(tmpdir(), 'feitian-moves-'));
    await Promise.all([
      this.#rds('create', 'publisher'),
      this.#rds('create', NAME, '--version', String(VERSIONS.first), '--backups', this.#backups, 'maintenance_work_mem=33MB'),
    ]);
    const { url, adminUrl } = (this.#access = await this.#accessTo(NAME));
    this.#publisherUrl = await this.#url('publisher', '--user', 'postgres');
    await query(this.#publisherUrl, 'create table orders (id int primary key); create publication orders for table orders');
    for (const text of [SCHEMA, SECOND_DATABASE]) await query(url, text);
    await query(adminUrl, `alter database ${NAME} set app.mode = 'live'`);
    await query(inDatabase(url, 'second'), SECOND_SCHEMA);
    await query(adminUrl, `create subscription orders connection '${this.#publisherUrl}' publication orders`);
    // With this, a copy that read the file would start its subscription.
    await query(adminUrl, 'alter system set max_logical_replication_workers = 6');
    await amcheck(this.#access);
    await this.#expectOrders();
    await until('the first copy', async () => (await query(adminUrl, `select from pg_subscription_rel where srsubstate = 'r'`)).length > 0);
  }

  async remove(): Promise<void> {
    await rm(this.#backups, { recursive: true, force: true });
  }

  async possibleMoves(): Promise<Move[]> {
    const { version, instances } = (await this.#status()).record;
    const needStandby: Move[] = ['a standby with another build takes over', 'switchover', 'remove the standby'];
    const impossible = [...(instances === 1 ? needStandby : ['add a standby']), ...(version === VERSIONS.last ? ['major upgrade'] : [])];
    return MOVES.filter((move) => !impossible.includes(move));
  }

  /** Changes the database, moves it, and checks it. */
  async go(move: Move): Promise<void> {
    const { url, adminUrl } = this.#access;
    await addRows(url, this.#random);
    await this.#alterSystem();
    if (!(await this.#hasSlot())) await query(adminUrl, `select pg_create_logical_replication_slot('${SLOT}', 'pgoutput')`);
    const before = await contentsOf(this.#access);
    const said = await this.#move(move, before);
    await this.#verify(this.#access, before);
    const readUrl = await this.#url(NAME, '--read');
    strictEqual((await until('a read', async () => [await missedByKey(readUrl)]))[0], 0, 'the read address misses rows');
    if (!(await this.#hasSlot())) match(said, new RegExp(SLOT), 'the slot is gone, and was not named');
    await this.#expectOrders();
  }

  /** @returns what the command has said */
  async #move(move: Move, before: object): Promise<string> {
    const { record, primary } = await this.#status();
    switch (move) {
      case 'restart with another build':
        return await this.#restartWithOtherBuild(record.nodes);
      case 'a standby with another build takes over':
        return await this.#restartWithOtherBuild(record.nodes.filter((node) => node !== primary));
      case 'major upgrade':
        return await this.#upgradeMajor(record.version);
      case 'minor upgrade':
        return await this.#rds('upgrade', NAME);
      case 'restore':
        return await this.#restoreCopy(before);
      case 'restore without a record of the build':
        // As in the backups of earlier releases.
        await this.#rds('backup', NAME);
        await rm(join(this.#backups, record.id, `build-${record.version}.json`));
        return await this.#restoreCopy(before);
      case 'remove and restore': {
        await this.#rds('remove', NAME);
        const said = await this.#rds('restore', NAME, '--to', 'latest');
        match(said, /subscriptions are disabled: orders/);
        await query(this.#access.adminUrl, 'alter subscription orders enable');
        return said;
      }
      case 'add a standby':
      case 'remove the standby':
        return await this.#rds('set', NAME, '--instances', move === 'add a standby' ? '2' : '1');
      case 'switchover':
        return await this.#rds('switchover', NAME);
      case 'leave':
        return await this.#rds('set', NAME, '--leave', primary!);
    }
  }

  /** As when the build of the primary is gone from these nodes. */
  async #restartWithOtherBuild(nodes: readonly string[]): Promise<string> {
    const { record, primary } = await this.#status();
    const [older, newest] = [await olderBuild(record.version), await newestBuild(record.version)];
    const icu = () => query(this.#access.url, `select pg_collation_actual_version(oid) from pg_collation where collname = 'de-x-icu'`);
    const before = await icu();
    const bin = JSON.parse(await readFile(await this.#buildFile(record.id, primary!), 'utf8')).bin === older ? newest : older;
    for (const node of nodes) await writeFile(await this.#buildFile(record.id, node), JSON.stringify({ build: record.build, bin }));
    const said = await this.#rds('restart', NAME);
    notStrictEqual(JSON.stringify(await icu()), JSON.stringify(before), 'both builds have the same ICU');
    if (nodes.length < record.nodes.length)
      await until('a finding', async () => JSON.stringify((await this.#status()).problems).includes('so it serves no reads'));
    return said;
  }

  async #upgradeMajor(from: number): Promise<string> {
    const upgrade = ['upgrade', NAME, '--version', String(from + 1)];
    const { adminUrl } = this.#access;
    await query(adminUrl, `update ${NAME}.secrets set text = text`);
    const { code, stderr } = await feitian(['rds', ...upgrade], { FEITIAN_DIR: this.#dir });
    ok(code !== 0 && stderr.includes(SLOT) && !stderr.includes('shut out'), `the slot was not named first: ${stderr}`);
    await query(adminUrl, `select pg_replication_slot_advance('${SLOT}', pg_current_wal_lsn())`);
    return await this.#rds(...upgrade);
  }

  async #restoreCopy(before: object): Promise<string> {
    const moment = new Date(Date.now() + 1).toISOString();
    await until('a later time', async () => Date.now() > Date.parse(moment));
    // This order waits in the slot of the publisher, from which no copy may take it.
    const { adminUrl } = this.#access;
    await query(adminUrl, 'alter subscription orders disable');
    await query(this.#publisherUrl, `insert into orders values (${++this.#orders})`);
    const said = await this.#rds('restore', NAME, 'copy', '--to', moment, '--instances', '1');
    match(said, /subscriptions are disabled: orders/);
    const copy = await this.#accessTo('copy');
    await this.#verify(copy, before);
    await addRows(copy.url, this.#random);
    await query(copy.adminUrl, 'drop subscription orders');
    await this.#rds('remove', 'copy');
    await query(adminUrl, 'alter subscription orders enable');
    await this.#expectOrders(0);
    await query(this.#publisherUrl, `delete from orders where id = ${this.#orders--}`);
    await this.#expectOrders(0);
    return said;
  }

  async #alterSystem(): Promise<void> {
    const { url, adminUrl } = this.#access;
    const cost = String(5 + this.#random.int(1_000));
    for (const text of [`alter system set random_page_cost = ${cost}`, 'select pg_reload_conf()']) await query(adminUrl, text);
    await until('the new setting', async () => (await query(url, 'show random_page_cost'))[0]!.random_page_cost === cost);
    const stored = () => query(inDatabase(adminUrl, 'postgres'), `select from feitian_keeper.kept where value like '%''${cost}''%'`);
    await until('the keeper to notice it', async () => (await stored()).length > 0);
  }

  async #verify(access: Access, before: object): Promise<void> {
    await amcheck(access);
    deepStrictEqual(await contentsOf(access), before);
  }

  async #expectOrders(more = 1): Promise<void> {
    if (more > 0) await query(this.#publisherUrl, `insert into orders values (${++this.#orders})`);
    await until('all orders', async () => (await query(this.#access.url, 'select from public.orders')).length === this.#orders);
  }

  async #hasSlot(): Promise<boolean> {
    return (await query(this.#access.adminUrl, `select from pg_replication_slots where slot_name = '${SLOT}'`)).length > 0;
  }

  async #buildFile(id: string, node: string): Promise<string> {
    const volumes = join(clusterLayoutOf(this.#dir).dataOf('tubo', node), `services/rds-${NAME}/volumes/postgres`);
    const homes = (await readdir(volumes)).sort((a, b) => Number(b) - Number(a)).map((volume) => join(volumes, volume, 'data', id));
    return join(homes.find((home) => existsSync(home))!, 'build.json');
  }

  async #accessTo(name: string): Promise<Access> {
    const [url, adminUrl] = await Promise.all([this.#url(name), this.#url(name, '--user', 'postgres')]);
    return { url, adminUrl, tools: await newestBuild(VERSIONS.last) };
  }

  async #status(): Promise<DatabaseStatus> {
    return JSON.parse((await feitian(['rds', 'status', NAME, '--json'], { FEITIAN_DIR: this.#dir })).stdout);
  }

  async #url(...args: string[]): Promise<string> {
    return (await this.#rds('url', ...args)).split('\n')[0]!;
  }

  /** Must succeed. @returns all its output */
  async #rds(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await feitian(['rds', ...args], { FEITIAN_DIR: this.#dir });
    strictEqual(code, 0, stderr);
    return stdout + stderr;
  }
}
