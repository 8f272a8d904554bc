/** Test hosts that run only Nuwa and the role `postgres`, and clients that keep writing to every instance that lets them. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import postgres from 'postgres';
import { expect } from 'vitest';
import { readHost, writeHost } from '../../../infra/directory/host-file.ts';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import { readPostgresGroup } from '../../../infra/postgres/group.ts';
import { createPostgresSecrets, databaseUrl } from '../../../infra/postgres/on-host.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { PORTS } from '../../../services/hosts/contract.ts';
import { joinCluster } from '../../../services/nuwa/client.ts';
import type { PostgresGroup } from '../../../services/postgres/core/group.ts';
import { eventually } from '../../helpers/eventually.ts';
import type { TestHosts } from '../../helpers/hosts.ts';
import type { Started, TestHost } from '../../helpers/test-host.ts';

export class TestGroup {
  readonly all: TestHost[];
  readonly acknowledged: number[] = [];
  readonly #roles = new Map<TestHost, Started>();
  readonly #nuwa: string[];
  #client: ReturnType<typeof joinCluster> | undefined;
  #lastId = 0;
  #certificates = 0;
  #isClosed = false;

  constructor({ all }: TestHosts) {
    this.all = all;
    this.#nuwa = all.map(({ address }) => `tcp://${address}:${PORTS.nuwa}`);
  }

  /** Starts Nuwa on all hosts, and the database on the first. */
  async found(): Promise<void> {
    const [first, ...others] = this.all as [TestHost, ...TestHost[]];
    for (const { dir } of this.all) mkdirSync(join(dir, 'logs'), { recursive: true });
    await createPostgresSecrets(clusterLayoutOf(first.dir));
    for (const { dir } of others) execFileSync('cp', ['-a', join(first.dir, 'keys'), dir]);
    for (const host of this.all) this.issueCertificate(host);
    await this.setControl([first], true);
    for (const host of this.all) this.startNuwa(host);
    this.startRole(first);
    await eventually(() => expect(this.logOf(first)).toContain('role.ready'), 90_000, 200);
    await this.query(first, 'create table written (id int primary key)');
    await this.setControl([first]);
    for (const host of this.all) void this.#keepWriting(host);
  }

  /** @returns the certificate's common name */
  issueCertificate({ dir, address }: TestHost): string {
    const name = `certificate-${++this.#certificates}`;
    const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -subj /CN=${name} -addext subjectAltName=IP:${address}`;
    const [key, certificate] = execFileSync('openssl', request.split(' '), { encoding: 'utf8', stdio: 'pipe' }).split(
      /(?=-----BEGIN CERT)/,
    );
    for (const each of this.all) appendFileSync(clusterLayoutOf(each.dir).caFile, certificate!);
    const file = clusterLayoutOf(dir).certificates.postgres;
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, certificate! + key!);
    return name;
  }

  async setControl(hosts: TestHost[], isFounding = false): Promise<void> {
    const control = hosts.map(({ name, address }) => ({ name, address, nuwaId: name }));
    for (const { name, address, dir, program } of this.all) {
      const member = { name, address, id: name, rack: name, joinedAtMs: 0 };
      await writeHost({
        cluster: 'local',
        member,
        control,
        isFounding,
        program,
        variables: {},
        monitoring: false,
        layout: clusterLayoutOf(dir),
      });
    }
  }

  startNuwa(host: TestHost): void {
    this.#start(host, 'nuwa', {
      FEITIAN_LISTEN: `tcp://${host.address}:${PORTS.nuwa}`,
      FEITIAN_NUWA_ID: host.name,
      FEITIAN_NUWA_MEMBERS: this.all.map(({ name }, i) => `${name}=${this.#nuwa[i]}`).join(','),
      FEITIAN_ZOOKEEPER: `${host.address}:${PORTS.zookeeper}`,
    });
  }

  startRole(host: TestHost): Started {
    this.#roles.set(host, this.#start(host, 'postgres', { FEITIAN_NUWA: this.#nuwa.join(',') }));
    return this.#roles.get(host)!;
  }

  async boot(host: TestHost): Promise<void> {
    await host.powerOn();
    this.startNuwa(host);
    this.startRole(host);
  }

  /** Waits until the role has exited. */
  async signal(host: TestHost, signal: string, target: 'role' | 'Patroni' = 'role'): Promise<void> {
    const { pid } = JSON.parse(readFileSync(join(host.dir, 'postgres/role.lock'), 'utf8'));
    await host.shell(`kill -${signal} ${target === 'role' ? pid : `$(pgrep -P ${pid} -f launch.py)`}`);
    await this.#roles.get(host)!.ended;
  }

  logOf = ({ dir }: TestHost): string => readFileSync(join(dir, 'logs/postgres.log'), 'utf8');

  urlOf = ({ dir, address }: TestHost, database?: string): string =>
    databaseUrl(readHost(dir)!, database).replace(/@[^/]+/, `@${address}:${PORTS.postgres}`);

  async query(host: TestHost, text: string): Promise<postgres.Row[]> {
    const sql = postgres(this.urlOf(host), { max: 1, onnotice: () => {} });
    return await sql.unsafe(text).finally(() => sql.end());
  }

  async state(): Promise<PostgresGroup> {
    this.#client ??= joinCluster({ cluster: 'local', nuwa: this.#nuwa, creator: 'test', log: silentLogger });
    return await readPostgresGroup(readHost(this.all[0]!.dir)!, (await this.#client).nuwa);
  }

  /** Waits until so many standbys are synchronous, and checks that the primary has every acknowledged write. @returns the primary, then the others */
  async settled(standbys = this.all.length - 1): Promise<[TestHost, TestHost, ...TestHost[]]> {
    const [primary, acknowledged, rows] = await eventually(
      async () => {
        const state = await this.state();
        expect(
          state.members.filter(({ isSynchronous }) => isSynchronous),
          JSON.stringify(state),
        ).toHaveLength(standbys);
        const host = this.all.find(({ name }) => name === state.primary)!;
        return [host, [...this.acknowledged], await this.query(host, 'select id from written')] as const;
      },
      100_000,
      1_000,
    );
    const found = new Set(rows.map(({ id }) => id));
    expect(acknowledged.filter((id) => !found.has(id))).toEqual([]);
    return [primary, ...this.all.filter((host) => host !== primary)] as [TestHost, TestHost];
  }

  /** Waits until a write that begins after this call is acknowledged. */
  async writesResume(after: string): Promise<void> {
    const [id, startMs] = [this.#lastId, performance.now()];
    await eventually(() => expect(this.acknowledged.at(-1)).toBeGreaterThan(id), 60_000, 100);
    console.log(`writes resumed ${((performance.now() - startMs) / 1_000).toFixed(1)} s after ${after}`);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await (await this.#client)?.leave();
  }

  #start(host: TestHost, role: string, env: Record<string, string>): Started {
    // As under the agent, the role leads a process group.
    const started = host.spawn(['setsid', process.execPath, host.program, 'run', role, '--insecure'], {
      ...env,
      FEITIAN_DATA: join(host.dir, role),
    });
    for (const stream of [started.child.stdout, started.child.stderr])
      stream.on('data', (text) => appendFileSync(join(host.dir, `logs/${role}.log`), text));
    return started;
  }

  async #keepWriting(host: TestHost): Promise<void> {
    while (!this.#isClosed) {
      const sql = postgres(this.urlOf(host), { max: 1, connect_timeout: 3, fetch_types: false, onnotice: () => {} });
      const write = (id: number): Promise<unknown> =>
        sql`insert into written values (${id})`.then(
          () => this.acknowledged.push(id),
          () => false,
        );
      while (!this.#isClosed && (await Promise.race([write(++this.#lastId), delay(10_000, false, { ref: false })]))) await delay(20);
      await sql.end({ timeout: 0 });
      await delay(1_000);
    }
  }
}
