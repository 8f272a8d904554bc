/** The cluster's own database under faults. `settled` checks after each that no acknowledged write is lost. */
import { renameSync, rmSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { findPostgresPrograms } from '../../../infra/postgres/on-host.ts';
import { PORTS } from '../../../services/hosts/contract.ts';
import { eventually } from '../../helpers/eventually.ts';
import { canCreateHosts, TestHosts } from '../../helpers/hosts.ts';
import { lacks } from '../../helpers/requirements.ts';
import { TestGroup } from './postgres-group.ts';

let group: TestGroup;
let programs: Awaited<ReturnType<typeof findPostgresPrograms>>;

/** Begins with the database on the first host alone, or on all if `isWhole`. */
function describeGroup(name: string, count: number, isWhole: boolean, tests: () => void): void {
  describe.skipIf(lacks('network namespaces', canCreateHosts()))(name, { timeout: 300_000 }, () => {
    let hosts: TestHosts;
    let keepsLogs = true;
    let hasFailed = false;
    afterEach(({ task }) => {
      hasFailed ||= task.result?.state === 'fail';
      keepsLogs = hasFailed;
    });
    beforeAll(async () => {
      programs = await findPostgresPrograms();
      hosts = await TestHosts.create(count);
      group = new TestGroup(hosts);
      await group.found();
      if (!isWhole) return;
      await group.setControl(group.all);
      for (const host of group.all.slice(1)) group.startRole(host);
      await group.settled();
    }, 300_000);
    afterAll(async () => {
      await group.close();
      await hosts.remove({ keepsLogs });
    }, 60_000);
    tests();
  });
}

describeGroup('a growing group', 3, false, () => {
  it('never replaces a lost database by an empty one', async () => {
    const [host] = await group.settled(0);
    await group.signal(host, 'TERM');
    renameSync(`${host.dir}/postgres`, `${host.dir}/aside`);
    for (const isFounding of [true, false]) {
      await group.setControl([host], isFounding);
      expect((await group.startRole(host).ended).stderr).toContain('no other host has a copy');
    }
    rmSync(`${host.dir}/postgres`, { recursive: true });
    renameSync(`${host.dir}/aside`, `${host.dir}/postgres`);
    group.startRole(host);
    await group.writesResume('the start of a single host');
  });

  it('refuses clients without TLS or the password, and a second role in its directory', async () => {
    const [host] = await group.settled(0);
    const psql = (url: string): Promise<string> => host.shell(`${programs.bin}/psql '${url}' -c ''`);
    await expect(psql(group.urlOf(host).replace('verify-full', 'disable'))).rejects.toThrow('no encryption');
    await expect(psql(group.urlOf(host).replace('@', 'x@'))).rejects.toThrow('password authentication failed');
    expect(
      (await host.run(['run', 'postgres', '--insecure', '--data', `${host.dir}/postgres`, '--nuwa', `tcp://${host.address}:${PORTS.nuwa}`]))
        .stderr,
    ).toContain('already runs');
  });

  it("closes Patroni's nodes to other ZooKeeper clients", async () => {
    const [host] = await group.settled(0);
    const connect = `from kazoo.client import KazooClient; c = KazooClient('${host.address}:${PORTS.zookeeper}'); c.start(); p = '/dayu/guests/feitian'`;
    const errorOf = async (call: string): Promise<string> =>
      (await host.spawn([programs.patroni.python, '-Bc', `${connect}; c.${call}`], { PYTHONPATH: programs.patroni.packages }).ended).stderr;
    // Patroni creates this node one cycle after its promotion.
    await expect.poll(() => errorOf("set(p + '/config', b'{}')")).toContain('NoAuthError');
    for (const call of ["create(p + '/members/other')", "create(p + '/failover')", "create(p + '2')"])
      expect(await errorOf(call)).toContain('NoAuthError');
  });

  it('loads a renewed certificate', async () => {
    const [host] = await group.settled(0);
    const name = group.issueCertificate(host);
    for (const port of [`${PORTS.patroni}`, `${PORTS.postgres} -starttls postgres`])
      await eventually(
        async () => expect(await host.shell(`openssl s_client -connect ${host.address}:${port}`)).toContain(name),
        30_000,
        500,
      );
  });

  it('takes writes before the first clone, and when the second of two instances is gone', async () => {
    await group.setControl(group.all);
    const [, second] = await group.settled(0);
    group.startRole(second);
    await group.settled(1);
    await group.signal(second, 'KILL');
    await group.writesResume('the loss of the only standby');
    for (const host of group.all.slice(1)) group.startRole(host);
    await group.settled();
  });

  it('switches over at SIGTERM', async () => {
    const [primary] = await group.settled();
    await group.signal(primary, 'TERM');
    expect(group.logOf(primary)).not.toContain('not_switched_over');
    await group.writesResume('a switchover');
    group.startRole(primary);
    await group.settled();
  });

  it.each(['role', 'Patroni'] as const)('leaves no Postgres running after SIGKILL of its %s', async (target) => {
    const [primary] = await group.settled();
    await group.signal(primary, 'KILL', target);
    await eventually(async () => expect(await primary.shell('ps -e -o stat=,comm=')).not.toMatch(/^[^Z].*(postgres|python)/m), 10_000);
    group.startRole(primary);
    await group.writesResume(`SIGKILL of the ${target}`);
    await group.settled();
    expect(group.logOf(primary)).not.toContain('ERROR: Crash recovery');
  });
});

describeGroup('three hosts', 3, true, () => {
  it('survive a killed primary', async () => {
    const [primary] = await group.settled();
    await primary.kill();
    await group.writesResume('a kill of the primary');
    await group.boot(primary);
    await group.settled();
  });

  it('survive a frozen primary', async () => {
    const [primary] = await group.settled();
    await primary.freeze();
    await group.writesResume('a freeze of the primary');
    await primary.thaw();
    await group.settled();
  });

  it('survive a primary that is cut off, which acknowledges nothing and is rewound', async () => {
    const [primary] = await group.settled();
    const logged = group.logOf(primary).length;
    primary.cut();
    const { ended } = primary.spawn([`${programs.bin}/psql`, group.urlOf(primary), '-c', 'insert into written values (-1)']);
    await group.writesResume('a cut of the primary');
    expect((await ended).code).not.toBe(0);
    primary.heal();
    await group.settled();
    expect(group.logOf(primary).slice(logged)).toContain('pg_rewind exit code=0');
  });

  it('come back from a loss of power without the last primary', async () => {
    const [primary, ...others] = await group.settled();
    await Promise.all(group.all.map((host) => host.kill()));
    for (const host of others) await group.boot(host);
    await group.writesResume('the return of power');
    await group.boot(primary);
    await group.settled();
  });
});

describeGroup('after the first failure', 3, true, () => {
  it('Patroni uses the Nuwa servers of hosts that joined later', async () => {
    const [founder] = await group.settled();
    const peers = (): Promise<string> =>
      founder.shell(`ss -Htn state established dport = ${PORTS.zookeeper} and not dst ${founder.address}`);
    expect(await peers()).toBe('');
    const [, pid] = /pid=(\d+)/.exec(await founder.shell(`ss -Hltnp sport = ${PORTS.zookeeper}`))!;
    await founder.shell(`kill -KILL ${pid}`);
    await eventually(async () => expect(await peers()).not.toBe(''), 30_000, 500);
    group.startNuwa(founder);
  });

  it("the primary stays when Nuwa's leader is frozen with a standby", async () => {
    const [primary, ...standbys] = await group.settled();
    for (const standby of standbys) {
      await standby.freeze();
      await eventually(async () => expect(await group.query(primary, 'select from pg_stat_replication')).toHaveLength(1), 60_000, 1_000);
      await standby.thaw();
      await group.settled();
    }
    expect(group.logOf(primary)).not.toContain('Demoting self');
  });

  it('a former primary with the longest WAL does not take over after a loss of power', async () => {
    const [former] = await group.settled();
    former.cut();
    const url = group.urlOf(former, 'postgres');
    await former.shell(`${programs.bin}/psql '${url}' -c "select pg_logical_emit_message(false, 'filler', repeat('x', 20000000), true)"`);
    await former.kill();
    await group.writesResume('a kill of the primary');
    const [primary, ...others] = await group.settled(1);
    await Promise.all(group.all.map((host) => host.kill()));
    for (const host of others) await group.boot(host);
    await group.settled(1);
    await group.boot(primary);
    expect((await group.settled())[0]).not.toBe(former);
  });
});

describeGroup('a standby', 3, true, () => {
  it('refuses clients', async () => {
    const [, standby] = await group.settled();
    await expect(group.query(standby, 'select 1')).rejects.toMatchObject({ code: '57P03' });
  });

  it('streams again if Patroni has missed that it was detached', async () => {
    const [primary, standby] = await group.settled();
    const senders = () => group.query(primary, 'select pid from pg_stat_replication order by pid');
    const before = await senders();
    // Patroni sees the same as if it had read the settings just before a slow reload: a file that has not changed since.
    await standby.shell(`cd ${standby.dir}/postgres/18
      cp -p postgresql.conf ../attached.conf; grep -v '^primary_conninfo' ../attached.conf > postgresql.conf
      touch -r ../attached.conf postgresql.conf; kill -HUP $(head -1 postmaster.pid)`);
    await eventually(async () => expect(await senders()).not.toEqual(before));
    await eventually(async () => expect(await senders()).toHaveLength(2), 30_000);
    await group.settled();
  });

  it('is cloned again after an interrupted clone', async () => {
    const [, standby] = await group.settled();
    await group.signal(standby, 'KILL');
    await group.settled(1);
    rmSync(`${standby.dir}/postgres/18/global/pg_control`);
    group.startRole(standby);
    await group.settled();
  });

  it('is cloned again when the primary has dropped the WAL that it needs', async () => {
    const [primary, standby] = await group.settled();
    await standby.kill();
    await group.writesResume('a kill of a standby');
    await group.query(primary, "alter system set max_slot_wal_keep_size = '128MB'");
    await group.query(primary, 'select pg_reload_conf()');
    for (let i = 0; i < 20; i++) await group.query(primary, `insert into written values (${-10 - i}); select pg_switch_wal()`);
    await group.query(primary, 'checkpoint');
    await group.boot(standby);
    await group.settled();
    expect(group.logOf(standby)).toContain('postgres.cloning_again');
  });

  it('takes over as the last host when the others are removed', async () => {
    const [primary, staying, other] = await group.settled();
    await group.setControl([primary, staying]);
    await group.signal(other!, 'TERM');
    await group.settled(1);
    await group.setControl([staying]);
    await group.signal(primary, 'TERM');
    await group.writesResume('the removal of the primary');
    await group.settled(0);
  });
});

describeGroup('an election', 3, true, () => {
  it('waits for a standby that has not yet replayed the commits that only it has', async () => {
    const [primary, slow, behind] = await group.settled();
    // Patroni would remove the setting from postgresql.auto.conf itself.
    const delayReplay = (time: string): Promise<string> =>
      slow.shell(`cd ${slow.dir}/postgres/18; umask 022
        echo "recovery_min_apply_delay = '${time}'" > delay.conf; echo "include 'delay.conf'" > postgresql.auto.conf
        kill -HUP $(head -1 postmaster.pid)`);
    const moreWrites = (count = group.acknowledged.length + 20): Promise<void> =>
      eventually(() => expect(group.acknowledged.length).toBeGreaterThan(count));
    await eventually(async () => expect((await group.state()).survives).toBe(1));
    await delayReplay('1h');
    await moreWrites();
    await behind!.kill();
    await moreWrites();
    await Promise.all([primary.kill(), slow.kill()]);
    for (const host of [slow, behind!]) await group.boot(host);
    await eventually(() => expect(group.logOf(behind!)).toMatch(/promoted self|(not the healthiest.*){3}/s), 90_000, 500);
    await delayReplay('0');
    expect((await group.settled(1))[0]).toBe(slow);
  });
});

describeGroup('five hosts', 5, true, () => {
  it('survive the loss of the primary and a standby at once', async () => {
    await eventually(async () => expect((await group.state()).survives).toBe(2), 60_000, 1_000);
    const [primary, standby] = await group.settled();
    await Promise.all([primary.kill(), standby.kill()]);
    await group.writesResume('a kill of two hosts');
    await group.settled(2);
  });
});
