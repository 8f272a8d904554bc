/** Our changes to Patroni, with a primary and its synchronous standby that have the settings of a database of three instances. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import pg from 'pg';
import { afterEach, beforeEach, describe, expect, onTestFailed, test } from 'vitest';
import { databasePrograms } from '../../../../infra/setup/database-programs.ts';
import { freePort } from '../../../../infra/setup/ports.ts';
import { sendSignal } from '../../../../services/base/process.ts';
import { createGuestSubtree } from '../../../../services/nuwa/client.ts';
import { GUESTS_PATH, type NuwaClient } from '../../../../services/nuwa/contract.ts';
import { ADMIN } from '../../../../services/rds/contract.ts';
import { type PatroniInstance, patroniFile, patroniScopeOf } from '../../../../services/rds/core/patroni-settings.ts';
import {
  accessRules,
  CA_FILE,
  CERTIFICATE_FILE,
  REPLICATED_SETTINGS,
  REPLICATOR,
  settingsOf,
  settingsText,
  TLS_SETTINGS,
} from '../../../../services/rds/core/postgres-settings.ts';
import { withSql } from '../../../../services/rds/keeper/connect.ts';
import { SETTINGS_FILE } from '../../../../services/rds/keeper/engine.ts';
import { openHome, writePrivateFile } from '../../../../services/rds/keeper/home.ts';
import { killPostgres, postgresProcesses } from '../../../../services/rds/keeper/kill-postgres.ts';
import { runInitdb } from '../../../../services/rds/keeper/make-data.ts';
import { createApiClient, spawnPatroni } from '../../../../services/rds/keeper/patroni-process.ts';
import { HBA_FILE, withPrivatePostgres } from '../../../../services/rds/keeper/private-postgres.ts';
import { certificateFor } from '../../../helpers/certificate.ts';
import { eventually } from '../../../helpers/eventually.ts';
import { lacksLinux } from '../../../helpers/requirements.ts';
import { Harness, type NuwaServer, text } from '../../nuwa/harness.ts';
import { shop } from '../core/records.ts';
import { query } from '../writers.ts';

const DATABASE = shop({ memoryMiB: 128 });
const SCOPE = patroniScopeOf(DATABASE);
const SETTINGS = { ...REPLICATED_SETTINGS, ...settingsOf(DATABASE), archive_command: 'true' };
const LOGIN = 'patroni:secret';
const RETRY = 'insert into rows values (1) on conflict do nothing';
const WAIT_MS = 120_000;

type Instance = Awaited<ReturnType<typeof startInstance>>;
let harness: Harness;
let server: NuwaServer;
let nuwa: NuwaClient;
let zookeeper: string;
let certificate: { cert: string; key: string };
let primary: Instance;
let standby: Instance;
let lines: string[];

async function startInstance(node: string, hasData: boolean) {
  const programs = databasePrograms('this machine');
  const { bin } = await programs.postgres({ version: DATABASE.version, tools: true });
  const home = await openHome(join(harness.dir, node), await programs.runAs());
  const context = { home, output: { write: (line: string) => void lines.push(`${node} ${line}`) } };
  await writePrivateFile(home, HBA_FILE, accessRules(false, true));
  await writePrivateFile(home, SETTINGS_FILE, settingsText({ ...SETTINGS, ...TLS_SETTINGS }));
  await writePrivateFile(home, CERTIFICATE_FILE, `${certificate.cert}\n${certificate.key}`);
  await writePrivateFile(home, CA_FILE, certificate.cert);
  if (hasData) {
    const files = { ...context, bin, directory: `${DATABASE.version}`, signal: new AbortController().signal };
    // An older version number leaves out the sync of the whole file system.
    await runInitdb(files, 16);
    const statements = `create role ${REPLICATOR} login replication password 'secret'; alter role ${ADMIN} password 'secret'`;
    await withPrivatePostgres(files, SETTINGS, (socket) =>
      withSql(socket, (sql) => sql.unsafe(`${statements}; create table public.rows (id int primary key)`)),
    );
  }
  const [port, apiPort] = [await freePort(), await freePort()];
  const at = (number: number) => ({ listen: `127.0.0.1:${number}`, connect_address: `127.0.0.1:${number}` });
  const instance: PatroniInstance = {
    ...{ node, bin, hasData, postgres: at(port), api: at(apiPort), dataDir: home.at(DATABASE.version) },
    zookeeper: { hosts: [zookeeper], path: GUESTS_PATH, login: LOGIN },
    files: { settings: `../${SETTINGS_FILE}`, rules: home.at(HBA_FILE), sockets: home.sockets, passwords: home.at('pgpass') },
    passwords: { admin: 'secret', replicator: 'secret', patroni: 'secret' },
    tls: { certificateFile: home.at(CERTIFICATE_FILE), caFile: home.at(CA_FILE) },
  };
  const patroni = await spawnPatroni(context, await programs.patroni(), JSON.stringify(patroniFile(DATABASE, instance)));
  harness.onClose(async () => {
    patroni.signal('SIGKILL');
    await patroni.ended;
    await eventually(() => {
      killPostgres(home);
      expect(postgresProcesses(home)).toEqual([]);
    });
    await rm(home.sockets, { recursive: true });
  });
  const signalPostgres = (signal: NodeJS.Signals) => postgresProcesses(home).map((pid) => sendSignal(pid, signal));
  const client = { host: home.sockets, port, user: ADMIN, database: 'postgres' };
  return { home, patroni, signalPostgres, client, call: await createApiClient(instance) };
}

/** The standby that may take over. */
const successor = async (): Promise<string | null> => JSON.parse(text((await nuwa.get(`${GUESTS_PATH}/${SCOPE}/sync`)).value)).sync_standby;

/** Freezes the standby's Postgres, and leaves a commit waiting for it. */
async function commitWithoutStandby() {
  standby.signalPostgres('SIGSTOP');
  const notices: string[] = [];
  const client = new pg.Client(primary.client).on('error', () => {}).on('notice', ({ message }) => notices.push(message!));
  await client.connect();
  const failure = client.query(RETRY).catch((error: Error) => error);
  const [waiting] = await eventually(async () => {
    const rows = await query(primary.client, "select pid from pg_stat_activity where wait_event = 'SyncRep'");
    expect(rows).toHaveLength(1);
    return rows;
  });
  return { pid: waiting!.pid as number, notices, failure };
}

describe.skipIf(lacksLinux())('a database with standbys', { timeout: 2 * WAIT_MS }, () => {
  beforeEach(async () => {
    [harness, lines] = [new Harness(), []];
    onTestFailed(() => console.log(lines.join('\n')));
    [zookeeper, certificate] = [`127.0.0.1:${await freePort()}`, await certificateFor('127.0.0.1')];
    server = await harness.member('nuwa-1', await harness.places(1), { zookeeper });
    nuwa = await harness.client(server.address);
    await createGuestSubtree(nuwa, SCOPE, LOGIN);
    primary = await startInstance('a', true);
    standby = await startInstance('b', false);
    await eventually(async () => expect(await successor()).toBe('b'), WAIT_MS, 500);
  }, 600_000);
  afterEach(() => harness.close(), 60_000);

  test('ends all sessions of a primary that is cut off at once, so that none sees the waiting commit of another', async () => {
    const { notices, failure } = await commitWithoutStandby();
    standby.patroni.signal('SIGKILL');
    await server.stop();
    expect(await failure).toBeInstanceOf(Error);
    expect(notices).toEqual([expect.stringContaining('immediate shutdown')]);
  });

  test('acknowledges a retry after a crash only when a standby that lacks the commit cannot take over', async () => {
    const { pid } = await commitWithoutStandby();
    // Without Patroni, Postgres stays down.
    primary.patroni.signal('SIGSTOP');
    sendSignal(pid, 'SIGKILL');
    await eventually(() => expect(postgresProcesses(primary.home)).toEqual([]));
    primary.patroni.signal('SIGCONT');
    await eventually(() => query(primary.client, RETRY), WAIT_MS, 20);
    expect(await successor()).toBeNull();
  });

  test('switches over only to an instance whose certificate is valid', async () => {
    const switchOver = () => primary.call('POST', '/switchover', { leader: 'a', candidate: 'b' });
    const present = async ({ cert, key }: typeof certificate): Promise<void> => {
      await writePrivateFile(standby.home, CERTIFICATE_FILE, `${cert}\n${key}`);
      const reloads = (): number => lines.filter((line) => /^b .*received SIGHUP/.test(line)).length;
      const before = reloads();
      standby.patroni.signal('SIGHUP');
      await eventually(() => expect(reloads()).toBeGreaterThan(before));
    };
    await present(await certificateFor('127.0.0.1'));
    expect(await switchOver()).toMatchObject({ status: 412 });
    await present(certificate);
    await switchOver();
    await eventually(async () => expect(await standby.call('GET', '/primary')).toMatchObject({ status: 200 }), WAIT_MS, 500);
  });
});
