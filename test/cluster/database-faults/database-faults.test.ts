import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { lacks } from '../../helpers/requirements.ts';
import { FAULTS, Victim } from '../../services/rds/faults.ts';
import { until, whyNoHosts } from '../../services/rds/hosts.ts';
import { query } from '../../services/rds/writers.ts';

/** `npm run soak -- rds` holds writes to 30 s. These tests may run on a host that is much slower. */
const GAP_MS_MAX = 60_000;

describe.skipIf(lacks('network namespaces', !whyNoHosts()))('a database of three instances', () => {
  let victim: Victim;
  beforeAll(async () => {
    victim = await Victim.start();
  }, 900_000);
  afterAll(() => victim?.stop());
  afterEach(async () => {
    expect([await victim.writers.lost(), victim.writers.fromOldPrimaries()]).toEqual([[], []]);
  });

  const ask = (machine: string, text: string) => query({ ...victim.machines.socketOf(machine), user: 'postgres', database: 'shop' }, text);
  const isStandby = async (machine: string): Promise<boolean> => (await ask(machine, 'select pg_is_in_recovery() as is'))[0]!.is;

  // cloudnative-pg/cloudnative-pg#7407
  test('stops a primary that is cut off, which then serves no stale rows', async () => {
    const { password } = new URL((await victim.machines.feitian('rds', 'url', 'shop')).trim());
    const readAsOwner = (machine: string) =>
      query({ ...victim.machines.socketOf(machine), user: 'shop', password, database: 'shop' }, 'select 1');
    await readAsOwner((await victim.whole()).primary);
    const stopped = async (machine: string) => {
      await until('its start as a standby', () => isStandby(machine).catch(() => false), 1_000);
      await expect(readAsOwner(machine)).rejects.toThrow(/pg_hba/);
    };
    expect(await victim.suffer('cut off the machine', 'primary', stopped)).toBeLessThan(GAP_MS_MAX);
  });

  // cloudnative-pg/cloudnative-pg#10591
  test('fails over while the disk of the primary hangs', async () => {
    expect(await victim.suffer('hang the disk', 'primary')).toBeLessThan(GAP_MS_MAX);
  });

  test('ends a Postgres whose Patroni and keeper are frozen', async () => {
    const [old] = victim.machines.pidsOf((await victim.whole()).primary, 'postgres');
    const ended = async (machine: string) => expect(victim.machines.pidsOf(machine)).not.toContain(old);
    expect(await victim.suffer('freeze Patroni and the keeper', 'primary', ended)).toBeLessThan(GAP_MS_MAX);
  });

  test('fails over when the primary reaches everything but its standbys', async () => {
    expect(await victim.suffer('cut the machine from the others', 'primary')).toBeLessThan(GAP_MS_MAX);
  });

  // cloudnative-pg/cloudnative-pg#1688
  test('never promotes an outdated standby', async () => {
    const { machines } = victim;
    const { primary, synchronous, other } = await victim.whole();
    const join = FAULTS['cut the machine from the others'](machines, other);
    await victim.writesAgain();
    for (const machine of [primary, synchronous]) machines.switchOff(machine);
    join();
    await until('its refusal', async () =>
      (await machines.feitian('rds', 'logs', 'shop', '--node', other, '-n', '5')).includes('not the healthiest node'),
    );
    expect(await isStandby(other)).toBe(true);
    expect(await victim.status()).toMatchObject({ state: 'down' });

    machines.switchOn(synchronous);
    await victim.writesAgain();
    expect((await victim.status()).primary).toBe(synchronous);
    machines.switchOn(primary);
  });

  test('copies the database again for a standby whose log is gone', async () => {
    const { machines } = victim;
    const { primary, other } = await victim.whole();
    await machines.feitian('rds', 'set', 'shop', 'max_slot_wal_keep_size=32MB');
    machines.switchOff(other);
    const isLost = `select from pg_replication_slots where slot_name = '${other}' and wal_status = 'lost'`;
    await until('the loss of its log', async () => {
      await ask(primary, `select pg_logical_emit_message(false, 'test', ''), pg_switch_wal()`);
      await ask(primary, 'checkpoint');
      return (await ask(primary, isLost)).length > 0;
    });
    machines.switchOn(other);
    await victim.whole();
    expect(await machines.feitian('rds', 'logs', 'shop', '--node', other, '-n', '500')).toContain('standby.too_far_behind');
  });
});
