/** One real server. test/cluster/host-faults/temporal-faults.test.ts has the faults of several. */
import { execFileSync } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Host } from '../../../infra/directory/host-file.ts';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import { ensureServerPrograms, type ServerPrograms } from '../../../infra/setup/temporal-server.ts';
import { connectClient } from '../../../infra/temporal/connect.ts';
import { connectWorker } from '../../../infra/temporal/connect-worker.ts';
import { hasSearchAttributes } from '../../../infra/temporal/search-attributes.ts';
import { temporalFromEnvironment } from '../../../infra/temporal-config.ts';
import { PORT_COUNT } from '../../../infra/temporal-server/addresses.ts';
import { createCertificates } from '../../../infra/temporal-server/certificates.ts';
import { withDatabase } from '../../../infra/temporal-server/database-url.ts';
import { prepareDatabases, readVersions } from '../../../infra/temporal-server/databases.ts';
import {
  checkTemporalServer,
  createTemporalSecrets,
  temporalClientConfig,
  temporalClientEnv,
  temporalEnv,
} from '../../../infra/temporal-server/on-host.ts';
import { withSetupLock, withSql } from '../../../infra/temporal-server/setup-lock.ts';
import { processStartTime } from '../../../services/base/process.ts';
import { PORTS } from '../../../services/hosts/contract.ts';
import { eventually } from '../../helpers/eventually.ts';
import { type TestPostgres, withPostgres } from '../../helpers/postgres.ts';
import { newLoopback, runTemporalRole, type TemporalRole } from '../../helpers/real-temporal.ts';
import { lacksLinux } from '../../helpers/requirements.ts';

describe.skipIf(lacksLinux())('the role temporal', { timeout: 120_000 }, () => {
  const address = newLoopback();
  let dir: string;
  let host: Host;
  let postgres: TestPostgres;
  let programs: ServerPrograms;
  let role: TemporalRole;

  beforeAll(async () => {
    [dir, postgres, programs] = await Promise.all([mkdtemp(join(tmpdir(), 'feitian-test-')), withPostgres(), ensureServerPrograms()]);
    host = { layout: clusterLayoutOf(dir), variables: {}, member: { address } } as Host;
    await createTemporalSecrets(host.layout);
  });
  afterAll(async () => {
    await role?.kill();
    await postgres?.stop();
    await rm(dir, { recursive: true, force: true });
  });

  const versionAt = (distance: number): string => `1.${Number(programs.version.split('.')[1]) + distance}.0`;

  /** The real tool, which stops at an older schema and then runs `after`. */
  async function previousVersion(after: string): Promise<ServerPrograms> {
    const sqlTool = join(dir, 'tool');
    const real = `"${programs.sqlTool}" "$@"`;
    await writeFile(sqlTool, `#!/bin/sh\n[ $1 = update-schema ] || exec ${real}\n${real} --version 1.9 && ${after}\n`, { mode: 0o755 });
    return { ...programs, sqlTool, version: versionAt(-1) };
  }

  it('creates its databases once, after an interruption and from two servers at a time', async () => {
    await expect(prepareDatabases(postgres.url, await previousVersion('kill -KILL $$'))).rejects.toThrow('SIGKILL');
    expect(await readVersions(postgres.url)).toBeUndefined();
    const previous = await previousVersion('true');
    await Promise.all([1, 2].map(() => prepareDatabases(postgres.url, previous)));
    const names = await withSql(postgres.url, (sql) => sql`select datname from pg_database where datname ~ 'temporal' order by 1`);
    expect(names.map(({ datname }) => datname)).toEqual(['postgres_temporal', 'postgres_temporal_visibility']);
  });

  it('stops its setup when it loses the lock', async () => {
    let signal: AbortSignal | undefined;
    const locked = withSetupLock(postgres.url, async (lost) => {
      signal = lost;
      await withSql(postgres.url, (sql) => sql`select pg_terminate_backend(pid) from pg_locks where locktype = 'advisory'`);
      await new Promise(() => {});
    });
    await expect(locked).rejects.toThrow();
    expect(signal?.aborted).toBe(true);
  });

  it('refuses to skip a minor version, and to touch a database that it did not create', async () => {
    await expect(prepareDatabases(postgres.url, { ...programs, version: versionAt(1) })).rejects.toThrow(
      `FEITIAN_TEMPORAL_VERSION=${programs.version}`,
    );
    await withSql(postgres.url, (sql) => sql`create database other_temporal`);
    await expect(prepareDatabases(withDatabase(postgres.url, 'other'), programs)).rejects.toThrow('did not create it');
  });

  it("updates the previous version's schemas, and serves clients and workers", async () => {
    const ui = `${address}:${PORTS.temporalUi}`;
    role = runTemporalRole({ ...temporalEnv(host), FEITIAN_TEMPORAL_UI_LISTEN: ui, FEITIAN_DATA: dir, FEITIAN_DATABASE_URL: postgres.url });
    await role.ready;
    expect(await readVersions(postgres.url)).toEqual({ schema: programs.version, served: programs.version });
    // A second call must keep the certificates.
    await createTemporalSecrets(host.layout);
    const config = { ...(await temporalFromEnvironment(temporalClientEnv(host), dir))!, address: `${address}:${PORTS.temporal}` };
    const [client, worker] = await Promise.all([connectClient(config), connectWorker(config)]);
    expect(await hasSearchAttributes(client)).toBe(true);
    const described = await worker.workflowService.describeNamespace({ namespace: 'default' });
    expect(Number(described.config!.workflowExecutionRetentionTtl!.seconds)).toBe(30 * 86_400);
    await Promise.all([client.connection.close(), worker.close()]);
    expect((await eventually(() => fetch(`http://${ui}/`))).status).toBe(200);
    expect((await fetch(`http://${ui}/api/v1/namespaces`)).status).toBe(503);
  });

  it('sets only what the server knows', () => {
    const file = join(dir, 'dynamic.yaml');
    expect(String(execFileSync(programs.server, ['validate-dynamic-config', file])).trim()).toBe(file);
  });

  it('wants a certificate of its own authority at every port but that of the metrics', async () => {
    const sockets = String(execFileSync('ss', ['-Hltnp']))
      .split('\n')
      .filter((line) => line.includes(`pid=${role.serverPids[0]},`));
    const ports = sockets.map((line) => Number(/:(\d+) /.exec(line)![1])).filter((port) => port !== PORTS.temporalMetrics);
    expect(ports).toHaveLength(PORT_COUNT);
    const { caFile, serverName } = temporalClientConfig(host).tls;
    const target = { host: address, servername: serverName, ca: await readFile(caFile), ALPNProtocols: ['h2'] };
    for (const pem of [undefined, (await createCertificates(serverName)).client])
      for (const port of ports) {
        const error = await new Promise((resolve) =>
          connect({ ...target, port, cert: pem, key: pem })
            .on('error', resolve)
            .on('data', resolve),
        );
        expect(String(error), `port ${port}`).toMatch(/alert|ECONNRESET/);
      }
  });

  it('fails its health check while it is frozen or has no database', async () => {
    process.kill(role.serverPids[0]!, 'SIGSTOP');
    await eventually(() => expect(checkTemporalServer(host, address, 200)).rejects.toThrow('no answer'));
    process.kill(role.serverPids[0]!, 'SIGCONT');
    await eventually(() => checkTemporalServer(host, address));
    await postgres.kill();
    await expect(checkTemporalServer(host, address)).rejects.toThrow("can't serve");
    await postgres.start();
    await eventually(() => checkTemporalServer(host, address));
  });

  it('restarts a killed server, and leaves none behind when it is killed itself', async () => {
    process.kill(role.serverPids[0]!, 'SIGKILL');
    await eventually(() => expect(role.serverPids).toHaveLength(2));
    await role.kill();
    await eventually(async () => expect(await processStartTime(role.serverPids[1]!)).toBeUndefined());
    await eventually(() => expect(fetch(`http://${address}:${PORTS.temporalUi}/`)).rejects.toThrow());
  });
});
