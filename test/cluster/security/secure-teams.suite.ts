import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { sendRelease } from '../../../infra/cli/dayu/send-release.ts';
import { ownDatabaseUrl } from '../../../infra/cluster/database-url.ts';
import type { ClusterConnection } from '../../../infra/connect/cluster.ts';
import { dayuAgentOf, dayuMasterOf, instancesOf } from '../../../infra/connect/dayu.ts';
import { memberNuwa } from '../../../infra/connect/member-nuwa.ts';
import { claimName, teamsOf } from '../../../infra/connect/ownership.ts';
import { shennongOf } from '../../../infra/connect/shennong.ts';
import { explainFailure } from '../../../infra/temporal/failure.ts';
import { findRights } from '../../../services/access-keys/client.ts';
import { openDatabase } from '../../../services/base/database.ts';
import { newId } from '../../../services/base/ids.ts';
import { packDescriptor } from '../../../services/dayu/client.ts';
import { packagePath } from '../../../services/dayu/contract.ts';
import { storedGroups } from '../../../services/fuxi/settings-contract.ts';
import { joinCluster } from '../../../services/nuwa/client.ts';
import { DatabaseRecords } from '../../../services/rds/client.ts';
import { keyPath } from '../../../services/rds/contract.ts';
import { emptyDraft } from '../../../services/rds/core/new-database.ts';
import { openIdentity } from '../../../services/zhongkui/client.ts';
import { OWNERS_PATH } from '../../../services/zhongkui/owners-contract.ts';
import type { Member, SecureCluster } from '../../helpers/secure-cluster.ts';
import { feitian } from '../../infra/feitian.ts';

/** docs/teams.md, through the calls that `feitian` makes. test/cluster/teams/member-tutorials.test.ts types the commands. */
export const secureTeamsSuite = (cluster: () => SecureCluster) =>
  describe('what teams own', () => {
    let [ann, bob, admin] = [] as unknown as [ClusterConnection, ClusterConnection, ClusterConnection];
    const leaves: (() => Promise<void>)[] = [];

    async function connect({ variables }: Member, team: string): Promise<ClusterConnection> {
      const { info } = cluster().cluster;
      const identity = await openIdentity(variables.FEITIAN_IDENTITY!, { watch: false });
      const { nuwa, kuafu, leave } = await joinCluster({ cluster: info.name, nuwa: info.nuwa.kuafu, creator: 'test', identity });
      leaves.push(leave);
      return { cluster: info, kuafu, nuwa: memberNuwa(nuwa, kuafu, info.name, identity), team };
    }
    beforeAll(async () => {
      admin = { ...cluster(), cluster: cluster().cluster.info };
      [ann, bob] = await Promise.all([connect(cluster().ann, 'sales'), connect(cluster().bob, 'ads')]);
    });
    afterAll(() => Promise.all(leaves.map((leave) => leave())));

    const outcome = (call: Promise<unknown>): Promise<string> =>
      call.then(
        () => 'ok',
        (error) => error.code ?? String(error),
      );
    const descriptorOf = (name: string, more = {}, role = 'web') => ({
      name,
      version: '1',
      roles: { [role]: { command: ['sleep', '600'], drainMs: 0, ...more } },
    });
    async function pack(who: ClusterConnection, ...args: Parameters<typeof descriptorOf>) {
      const descriptor = descriptorOf(...args);
      return await sendRelease(who, { ...(await packDescriptor(descriptor)), descriptor });
    }
    const run = (type: string, input: object) =>
      cluster().ann.temporal.workflow.execute(type, { taskQueue: 'feitian', workflowId: newId('owned'), args: [input] });

    it('a name has one owner, whoever races for it, and only the owner and the administrator see and change it', async () => {
      const races = fc.array(fc.shuffledSubarray([0, 1, 2], { minLength: 1 }), { minLength: 6, maxLength: 6 });
      for (const [i, race] of fc.sample(races, 1)[0]!.entries()) {
        const application = `raced-${i}`;
        const racers = race.map((who) => [ann, bob, admin][who]!);
        const outcomes = await Promise.all(racers.map((who) => outcome(claimName(who, application))));
        expect(outcomes.filter((each) => each !== 'NameTaken')).toEqual(['ok']);
        const owner = racers[outcomes.indexOf('ok')]!;
        await pack(owner, application);
        for (const who of [ann, bob, admin]) {
          const [master, may] = [dayuMasterOf(who), who === owner || who === admin];
          expect((await master.applications({})).applications.some((each) => each.application === application)).toBe(may);
          const calls = [
            master.application({ application }),
            master.configure({ application, values: {}, user: 'u' }),
            pack(who, application),
          ];
          expect((await Promise.all(calls.map(outcome))).map((each) => each === 'ok')).toEqual([may, may, may]);
        }
      }
    });

    it('a service without an owner record, as from an older version, cannot be taken', async () => {
      await pack(admin, 'old-one');
      await admin.nuwa.delete(`${OWNERS_PATH}/old-one`);
      expect(await outcome(pack(ann, 'old-one'))).toBe('NameTaken');
      expect(await outcome(teamsOf(bob).claim({ applications: ['gift'], team: 'sales' }))).toBe('PermissionDenied');
    });

    it('a release and its settings cannot reach beyond the team', async () => {
      const { digest, bytes } = (await pack(bob, 'bobs-shop')).release;
      await pack(ann, 'anns', { instances: 1 });
      await cluster().pangu.writeFile('/teams/sales/other.tgz', Buffer.alloc(bytes));
      const [master, application] = [dayuMasterOf(ann), 'anns'];
      const borrow = (from?: string) => master.registerRelease({ descriptor: descriptorOf('borrowed'), digest, bytes, from });
      const scale = (pattern: string) => master.setScaling({ application, rules: { web: { by: 'files', pattern, target: 1, max: 1 } } });
      const cases: [() => Promise<unknown>, string][] = [
        [() => borrow(), 'PermissionDenied'],
        [() => borrow(packagePath(digest)), 'PermissionDenied'],
        [() => borrow('/teams/sales/other.tgz'), 'BadPackage'],
        [() => pack(ann, 'keeper', { builtIn: true }), 'InvalidDescriptor'],
        [() => pack(ann, 'fixed', { ports: { http: 7233 } }), 'InvalidDescriptor'],
        [() => pack(ann, 'rds-fake'), 'NameTaken'],
        [() => pack(ann, 'fuxi'), 'NameTaken'],
        [() => pack(ann, 'bobs', {}, 'shop-web'), 'NameTaken'],
        [() => claimName(ann, 'rds-abcdef012345'), 'NameTaken'],
        [() => master.setDomains({ application, domains: ['bobs-shop.example.org'] }), 'DomainTaken'],
        [() => master.setDomains({ application, domains: ['www.example.org'] }), 'ok'],
        [() => scale('/teams/*/inbox/*'), 'PermissionDenied'],
        [() => scale('/teams/sales/inbox/*'), 'ok'],
        [() => master.place({ application, workflowId: 'a', runId: 'a', node: 'node-1', configuration: 0, why: '' }), 'PermissionDenied'],
      ];
      for (const [call, expected] of cases) expect(await outcome(call()), String(call)).toBe(expected);
    });

    it("of two rollouts that together exceed the quota, one runs; its name stays the team's after a removal", async () => {
      const [names, quota] = [['big-a', 'big-b'], storedGroups.nodeOf('sales')];
      await admin.nuwa.create(quota, Buffer.from('{"max":{"cpu":3}}'), { parents: true });
      for (const name of names) await pack(ann, name, { resources: { cpu: 2 } });
      const rollOut = (application: string) =>
        run('dayuRollout', { application, version: '1', gate: { bakeMs: 0 } }).then(
          () => 'ok',
          (error) => explainFailure(error).type,
        );
      const outcomes = await Promise.all(names.map(rollOut));
      await admin.nuwa.delete(quota);
      expect(outcomes.toSorted()).toEqual(['NoRoom', 'ok']);
      const application = names[outcomes.indexOf('ok')]!;
      expect((await instancesOf(ann, application)).instances).toHaveLength(1);
      expect(await instancesOf(bob, application)).toEqual({ instances: [], silent: [] });
      expect(await outcome(dayuAgentOf(bob, 'node-1').logs({ application }))).toBe('PermissionDenied');
      await run('dayuRemove', { application });
      expect(await outcome(claimName(bob, application))).toBe('NameTaken');
    });

    it("a database's record and passwords are its team's, but not its superuser or its keeper", async () => {
      const draft = emptyDraft({ database: 'books', user: 'ann' });
      const database = { ...draft, id: 'b00c5', nodes: [], port: 2_000, readPort: 2_001, createdAtMs: 0 };
      const records = new DatabaseRecords(admin.nuwa);
      await claimName(ann, 'rds-books');
      await records.create(database);
      await admin.nuwa.create(keyPath(database.id), Buffer.from('key'), { parents: true });
      const login = (who: ClusterConnection, user: string) => teamsOf(who).databasePassword({ database: 'books', user });
      const configure = () => dayuMasterOf(ann).configure({ application: 'rds-books', values: { NODE_OPTIONS: 'x' }, user: 'ann' });
      expect(await outcome(login(ann, 'books'))).toBe('ok');
      expect(await Promise.all([login(ann, 'postgres'), login(bob, 'books'), configure()].map(outcome))).toEqual(
        Array(3).fill('PermissionDenied'),
      );
      expect(await outcome(ann.nuwa.get(keyPath(database.id)))).toBe('NoNode');
      const seenBy = (list: 'list' | 'removed') =>
        Promise.all([ann, bob].map(async ({ nuwa }) => (await new DatabaseRecords(nuwa)[list]()).some(({ name }) => name === 'books')));
      expect(await seenBy('list')).toEqual([true, false]);
      await records.remove(database, Date.now());
      expect(await seenBy('removed')).toEqual([true, false]);
      await records.forget(database);
    });

    it("a grant replaces the rights of a member's access key, where further rights expire with it", async () => {
      const { dir, addMember } = cluster();
      const { variables } = await addMember('granted', 'ads');
      const { db, close } = openDatabase(await ownDatabaseUrl(dir, admin.cluster), { connectionsMax: 1 });
      onTestFinished(close);
      const groups = async () =>
        (await findRights(db, variables.AWS_ACCESS_KEY_ID!, undefined))!.capabilities.flatMap(
          ({ resource }) => resource.split('/quota/')[1] ?? [],
        );
      const grant = (...args: string[]) => feitian(['key', 'grant', 'granted', 'fuxi://local/quota/sales:read', ...args, '--dir', dir]);
      expect(await grant('--team', 'ads', '--ttl', '1h')).toMatchObject({ code: 0 });
      expect(await groups()).toEqual(['ads', 'sales']);
      const later = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 3_601_000);
      expect(await groups().finally(() => later.mockRestore())).toEqual(['ads']);
      await grant();
      expect(await groups()).toEqual(['sales']);
    });

    it('usage shows a member only the jobs of the team', async () => {
      const record = {
        workflowId: 'w',
        name: 'same',
        user: 'u',
        date: '',
        isDated: false,
        isStep: false,
        outcome: 'done',
        atMs: Date.now() - 1e9,
      } as const;
      for (const quotaGroup of ['sales/eu', 'salesmen']) await shennongOf(admin).recordJob({ ...record, runId: quotaGroup, quotaGroup });
      const { rows } = await shennongOf(ann).usage({ by: ['group'], fromMs: 0, untilMs: record.atMs + 1_000 });
      expect(rows).toMatchObject([{ group: 'sales/eu' }]);
    });
  });
