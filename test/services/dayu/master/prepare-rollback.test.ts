import { afterAll, beforeAll, expect, it } from 'vitest';
import { beginRollout } from '../../../../services/dayu/master/ops/begin-rollout.ts';
import { configure } from '../../../../services/dayu/master/ops/configure.ts';
import { endRollout } from '../../../../services/dayu/master/ops/end-rollout.ts';
import { prepareRollback } from '../../../../services/dayu/master/ops/prepare-rollback.ts';
import { configurationOf, deploymentsOf } from '../../../../services/dayu/master/store.ts';
import { unseal } from '../../../../services/dayu/secrets/seal.ts';
import { rolloutOf, type TestMaster, withMaster } from './master-under-test.ts';

type Changes = Record<string, string | null>;

let master: TestMaster;
beforeAll(async () => {
  master = await withMaster();
});
afterAll(() => master?.stop());

const set = (application: string, values: Changes, secrets: Changes = {}) =>
  configure(master.context, { application, values, secrets, user: 'ann' });

async function deploy(application: string, version: string, values: Changes, secrets: Changes = {}, instances = 1): Promise<void> {
  await master.release(application, version, { instances });
  await set(application, values, secrets);
  const run = { workflowId: `${application}-${version}`, runId: 'run' };
  await beginRollout(master.context, { ...run, rollout: rolloutOf(application, version) });
  await endRollout(master.context, { ...run, state: 'done', reason: '' });
}

/** @returns the variables that the instances of v1 get */
async function rollBack(application: string): Promise<{ variables: object; changes: string[] }> {
  const { configuration, changes } = await prepareRollback(master.context, { application, version: 'v1', user: 'ann' });
  const [deployment] = await deploymentsOf(master.context.db, application, [{ version: 'v1', configuration }]);
  const { values, secrets = {} } = deployment!.configuration;
  const opened = Object.entries(secrets).map(([name, sealed]) => [name, unseal(Buffer.alloc(32), { application, name }, sealed)]);
  return { variables: { ...values, ...Object.fromEntries(opened) }, changes };
}

it('keeps bindings and secrets, takes settings back, and lists both', async () => {
  await deploy(
    'shop',
    'v1',
    { MODE: 'old', API_URL: 'http://a.localhost:1', TOKEN: 'plain' },
    { DATABASE_URL: 'postgres://old', GONE: 'x' },
  );
  await deploy(
    'shop',
    'v2',
    { MODE: 'new', API_URL: 'http://b.localhost:1' },
    { DATABASE_URL: 'postgres://new', TOKEN: 'hidden', GONE: null },
    2,
  );
  expect(await rollBack('shop')).toEqual({
    variables: { MODE: 'old', API_URL: 'http://b.localhost:1', DATABASE_URL: 'postgres://new', TOKEN: 'hidden' },
    changes: [
      'MODE: "new" → "old"',
      ...['API_URL', 'DATABASE_URL', 'GONE', 'TOKEN'].map((name) => `${name} stays as it is now`),
      'instances of web: 2 → 1',
      'the next deploy, push or restart uses the newer MODE again, unless you change that',
    ],
  });
  expect((await configurationOf(master.context.db, 'shop')).values.MODE).toBe('new');
});

it('names a secret that was changed but not yet rolled out', async () => {
  await deploy('mail', 'v1', {}, { PASSWORD: 'revoked' });
  await deploy('mail', 'v2', {});
  await set('mail', {}, { PASSWORD: 'valid' });
  expect(await rollBack('mail')).toEqual({
    variables: { PASSWORD: 'valid' },
    changes: ['PASSWORD takes its newest value, which has passed no rollout yet'],
  });
});

it('keeps the address that runs, and not one with which a rollout has failed', async () => {
  await deploy('web', 'v1', { API: 'http://old.localhost' });
  await deploy('web', 'v2', { API: 'http://new.localhost' });
  await set('web', { API: 'http://broken.localhost', CACHE: 'redis://untried' });
  expect(await rollBack('web')).toEqual({
    variables: { API: 'http://new.localhost' },
    changes: ['API stays as it is now', 'the next deploy, push or restart uses the newer API, CACHE again, unless you change that'],
  });
});

it('keeps all variables of a bucket that was bound later', async () => {
  const values = { S3_BUCKET: 'photos', AWS_ENDPOINT_URL_S3: 'http://oss:9000', AWS_REGION: 'local' };
  const secrets = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'key' };
  await deploy('gallery', 'v1', {});
  await deploy('gallery', 'v2', values, secrets);
  expect((await rollBack('gallery')).variables).toEqual({ ...values, ...secrets });
});
