import { mkdir, mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { roleConfigs } from '../../infra/cli/cluster/role-configs.ts';
import { connectionOptions } from '../../infra/temporal/connect.ts';
import { temporalFromEnvironment } from '../../infra/temporal-config.ts';
import { lacksLinux } from '../helpers/requirements.ts';

const env = {
  FEITIAN_CLUSTER: 'home',
  FEITIAN_NODE: 'node-7',
  FEITIAN_RACK: 'rack-c',
  FEITIAN_DATA: '/data',
  FEITIAN_LISTEN: '127.0.0.1:0',
  FEITIAN_NUWA: 'tcp://a:1,b:2',
  FEITIAN_DATABASE_URL: 'postgres://u@h/d',
  FEITIAN_CPU: '2.5',
  FEITIAN_MEMORY_MIB: '512',
  TEMPORAL_ADDRESS: 'there:7233',
  TEMPORAL_CONFIG_FILE: '/none',
  FEITIAN_INSECURE: 'on',
};

const INSECURE = { FEITIAN_INSECURE: 'on' };

describe('the config of a role', () => {
  test('says who it is and whom it trusts, or that it is insecure: nobody is so by oversight', async () => {
    const { FEITIAN_INSECURE: _, ...asked } = env;
    await expect(roleConfigs(['tubo'], {}, asked)).rejects.toThrow(/FEITIAN_IDENTITY\) and --trust \(FEITIAN_TRUST\) are required/);
    const [config] = await roleConfigs(['tubo'], { identity: '/k/a.pem', trust: '/k/trust.json' }, asked);
    expect(config!.security).toEqual({ identityFile: '/k/a.pem', trustFile: '/k/trust.json' });
    expect((await roleConfigs(['tubo'], { insecure: true }, asked))[0]).not.toHaveProperty('security');
  });

  test('comes from the environment', async () => {
    expect(await roleConfigs(['tubo'], {}, env)).toEqual([
      {
        cluster: 'home',
        node: { id: 'node-7', rack: 'rack-c' },
        dataDir: '/data',
        metrics: '127.0.0.1:0',
        listen: 'tcp://127.0.0.1:0',
        nuwa: ['tcp://a:1', 'tcp://b:2'],
        databaseUrl: 'postgres://u@h/d',
        temporal: { address: 'there:7233', namespace: 'default' },
        resources: { cpu: 2.5, memoryMiB: 512 },
        settings: { closedAddresses: [], openAddresses: [] },
      },
    ]);
  });

  test('and from flags, which win', async () => {
    const [config] = await roleConfigs(['tubo'], { node: 'other', nuwa: 'c:3', data: '/elsewhere' }, env);
    expect(config).toMatchObject({ node: { id: 'other' }, nuwa: ['tcp://c:3'], dataDir: '/elsewhere' });
  });

  test('gives a chunk server its disks, of the environment or one flag each, and nobody else', async () => {
    const configs = await roleConfigs(['pangu-chunk', 'tubo'], {}, { ...env, FEITIAN_DISKS: '/d/1, /d/2', FEITIAN_HOST: 'box-1' });
    expect(configs.map(({ disks }) => disks)).toEqual([['/d/1', '/d/2'], undefined]);
    expect(configs[0]!.node).toEqual({ id: 'node-7', rack: 'rack-c', machine: 'box-1' });
    expect((await roleConfigs(['pangu-chunk'], { disk: '/e' }, env))[0]!.disks).toEqual(['/e']);
  });

  test('gives each of several roles a directory of its own', async () => {
    const configs = await roleConfigs(['pangu-master', 'fuxi-master'], {}, env);
    expect(configs.map(({ dataDir }) => dataDir)).toEqual(['/data/pangu-master', '/data/fuxi-master']);
  });

  test('that can not be used is refused with every reason at once', async () => {
    const refused = roleConfigs(['nuwa'], {}, { FEITIAN_CLUSTER: 'My Cluster', FEITIAN_LISTEN: 'nowhere', FEITIAN_CPU: '-1' });
    await expect(refused).rejects.toThrow(/^BadConfig: .*FEITIAN_CLUSTER.*FEITIAN_DATA.*FEITIAN_LISTEN.*FEITIAN_CPU/);
  });

  test('names what a role can not do without', async () => {
    const bare = { FEITIAN_DATA: '/data', FEITIAN_INSECURE: 'on' };
    await expect(roleConfigs(['pangu-master', 'tubo'], {}, bare)).rejects.toThrow(
      /--node \(FEITIAN_NODE\) is required by tubo; .*FEITIAN_DATABASE_URL\) is required by pangu-master; TEMPORAL_ADDRESS is required by tubo; .*FEITIAN_NUWA\) is required by pangu-master, tubo/,
    );
    expect(await roleConfigs(['nuwa'], {}, bare)).toHaveLength(1);
  });

  test('of object storage says where S3 clients reach it', async () => {
    const settings = { FEITIAN_OSS: '0.0.0.0:9000', FEITIAN_OSS_REGION: 'eu-west-1', FEITIAN_OSS_DOMAINS: 's3.example.org, localhost' };
    const [oss, worker] = await roleConfigs(['oss', 'worker'], { ossCertificate: '/c', ossKey: '/k' }, { ...env, ...settings });
    const tls = { certificateFile: '/c', keyFile: '/k' };
    expect(oss).toMatchObject({
      endpoint: { listen: '0.0.0.0:9000', tls },
      settings: { region: 'eu-west-1', domains: ['s3.example.org', 'localhost'] },
    });
    expect(worker).not.toHaveProperty('endpoint');
    expect((await roleConfigs(['oss'], {}, env))[0]).toMatchObject({
      endpoint: { listen: '127.0.0.1:0' },
      settings: { region: 'local', domains: ['localhost'] },
    });
    await expect(roleConfigs(['oss'], { ossKey: '/k' }, env)).rejects.toThrow(/--oss-certificate .* and --oss-key .* must be set together/);
  });

  test('of a Nuwa server says which one of which group it is', async () => {
    const settings = { FEITIAN_NUWA_ID: 'nuwa-2', FEITIAN_NUWA_MEMBERS: 'nuwa-1=tcp://a:1, nuwa-2=b:2', FEITIAN_ZOOKEEPER: '0.0.0.0:2181' };
    const [nuwa, worker] = await roleConfigs(['nuwa', 'worker'], {}, { ...env, ...settings });
    const members = [
      { id: 'nuwa-1', address: 'tcp://a:1' },
      { id: 'nuwa-2', address: 'tcp://b:2' },
    ];
    expect(nuwa!.nuwaServer).toEqual({ id: 'nuwa-2', members, zookeeper: '0.0.0.0:2181' });
    expect(worker).not.toHaveProperty('nuwaServer');
  });

  test('of a Nuwa server that is told no address of its own is the one at which its group looks for it', async () => {
    const flags = { data: '/d', nuwaId: 'a', nuwaMembers: 'a=tcp://h:7' };
    expect((await roleConfigs(['nuwa'], flags, INSECURE))[0]!.listen).toBe('tcp://h:7');
    expect((await roleConfigs(['nuwa'], { ...flags, listen: 'tcp://0.0.0.0:7' }, INSECURE))[0]!.listen).toBe('tcp://0.0.0.0:7');
  });

  test('of a Nuwa server may leave out the group: then it waits to be added, or is a group of its own', async () => {
    const [added] = await roleConfigs(['nuwa'], { data: '/d', nuwaId: 'nuwa-4' }, INSECURE);
    expect(added!.nuwaServer).toEqual({ id: 'nuwa-4', members: [] });
    const [alone] = await roleConfigs(['nuwa'], { data: '/d', listen: 'h:7', zookeeper: 'h:2181' }, INSECURE);
    expect(alone!.nuwaServer).toEqual({ id: 'nuwa-1', members: [{ id: 'nuwa-1', address: 'tcp://h:7' }], zookeeper: 'h:2181' });
    expect((await roleConfigs(['nuwa'], { data: '/d' }, INSECURE))[0]).not.toHaveProperty('nuwaServer');
  });

  test.each([
    [{ nuwaMembers: 'a=tcp://h:7' }, /--nuwa-id \(FEITIAN_NUWA_ID\) must be set too/],
    [{ nuwaId: 'b', nuwaMembers: 'a=tcp://h:7' }, /must include b/],
    [{ nuwaId: 'a', nuwaMembers: 'a=h:7,a=h:8' }, /names a server twice/],
    [{ nuwaId: 'a', nuwaMembers: 'h:7' }, /--nuwa-members \(FEITIAN_NUWA_MEMBERS\) must be/],
    [{ zookeeper: '2181' }, /--zookeeper \(FEITIAN_ZOOKEEPER\) must be host:port/],
  ])('of a Nuwa server that makes no sense is refused: %j', async (flags, reason) => {
    await expect(roleConfigs(['nuwa'], { data: '/d', ...flags }, INSECURE)).rejects.toThrow(reason);
  });

  test('can not give one port to two roles', async () => {
    await expect(roleConfigs(['nuwa', 'pangu-master'], { listen: 'tcp://h:99' }, env)).rejects.toThrow(/port of a single role/);
  });
});

describe('Temporal of the environment', () => {
  const temporal = async (settings: Record<string, string>, data = '/data') =>
    (await roleConfigs(['worker'], { data }, { ...env, ...settings }))[0]!.temporal;

  test('an API key goes over TLS', async () => {
    const settings = { TEMPORAL_API_KEY: 'key', TEMPORAL_NAMESPACE: 'mine' };
    expect(await temporal(settings)).toEqual({ address: 'there:7233', namespace: 'mine', apiKey: 'key', tls: true });
  });

  test.each(['false', 'False', '0'])('an API key goes without TLS if TEMPORAL_TLS is %s', async (off) => {
    const config = (await temporal({ TEMPORAL_API_KEY: 'key', TEMPORAL_TLS: off }))!;
    expect(config).toEqual({ address: 'there:7233', namespace: 'default', apiKey: 'key', tls: false });
    // Temporal's client would use TLS if the option were missing.
    expect(await connectionOptions(config)).toEqual({ address: 'there:7233', apiKey: 'key', tls: false });
  });

  test('TLS without an API key is on only if it is asked for', async () => {
    expect(await temporal({ TEMPORAL_TLS: 'TRUE' })).toMatchObject({ tls: true });
    expect(await temporal({ TEMPORAL_TLS: 'false', TEMPORAL_TLS_SERVER_NAME: 'name' })).not.toHaveProperty('tls');
    await expect(temporal({ TEMPORAL_TLS: 'yes' })).rejects.toThrow('TEMPORAL_TLS must be true or false, not yes');
  });

  test('variables without a value change nothing', async () => {
    const names = ['TLS', 'API_KEY', 'NAMESPACE', 'PROFILE', 'CONFIG_FILE', 'TLS_CLIENT_CERT_PATH', 'TLS_SERVER_NAME'];
    const empty = Object.fromEntries(names.map((name) => [`TEMPORAL_${name}`, '']));
    expect(await temporal(empty)).toEqual({ address: 'there:7233', namespace: 'default' });
    expect(await temporal({ ...empty, TEMPORAL_API_KEY: 'key' })).toMatchObject({ apiKey: 'key', tls: true });
  });

  describe('with a file of profiles', () => {
    let directory: string;
    let file: string;
    beforeAll(async () => {
      directory = await mkdtemp(join(tmpdir(), 'feitian-profiles-'));
      file = join(directory, 'temporalio', 'temporal.toml');
      await mkdir(join(directory, 'temporalio'));
      const profiles = [
        '[profile.default]',
        'address = "usual:7233"',
        'api_key = "usual-key"',
        '[profile.plain]',
        'address = "plain:7233"',
        'namespace = "mine"',
        'api_key = "plain-key"',
        '[profile.plain.tls]',
        'disabled = true',
      ];
      await writeFile(file, profiles.join('\n'));
    });
    afterAll(() => rm(directory, { recursive: true }));
    const read = (settings: Record<string, string>) => temporalFromEnvironment(settings, directory);

    test('a profile that is named says everything', async () => {
      const plain = { address: 'plain:7233', namespace: 'mine', apiKey: 'plain-key', tls: false };
      expect(await read({ TEMPORAL_CONFIG_FILE: file, TEMPORAL_PROFILE: 'plain' })).toEqual(plain);
      const usual = { address: 'usual:7233', namespace: 'default', apiKey: 'usual-key', tls: true };
      expect(await read({ TEMPORAL_CONFIG_FILE: file })).toEqual(usual);
      await expect(read({ TEMPORAL_CONFIG_FILE: file, TEMPORAL_PROFILE: 'other' })).rejects.toThrow("Profile 'other' not found");
    });

    test('variables win over the profile', async () => {
      const settings = { TEMPORAL_CONFIG_FILE: file, TEMPORAL_PROFILE: 'plain', TEMPORAL_ADDRESS: 'there:7233', TEMPORAL_TLS: 'true' };
      expect(await read(settings)).toEqual({ address: 'there:7233', namespace: 'mine', apiKey: 'plain-key', tls: true });
      expect(await read({ ...settings, TEMPORAL_API_KEY: '', TEMPORAL_TLS: 'false' })).toEqual({
        address: 'there:7233',
        namespace: 'mine',
      });
    });

    test.skipIf(lacksLinux())("the user's own file completes TEMPORAL_ADDRESS, and chooses no server alone", async () => {
      const own = { XDG_CONFIG_HOME: directory };
      expect(await read({ ...own, TEMPORAL_ADDRESS: 'there:7233' })).toMatchObject({ address: 'there:7233', apiKey: 'usual-key' });
      expect(await read(own)).toBeUndefined();
    });

    test('a file that is missing or empty is none', async () => {
      for (const none of ['/dev/null', join(directory, 'none')]) {
        const settings = { TEMPORAL_CONFIG_FILE: none };
        expect(await read(settings)).toBeUndefined();
        expect(await read({ ...settings, TEMPORAL_ADDRESS: 'there:7233' })).toEqual({ address: 'there:7233', namespace: 'default' });
      }
    });
  });

  test('certificates are passed on as paths, those given as text too', async () => {
    const data = await mkdtemp(join(tmpdir(), 'feitian-config-'));
    const settings = {
      TEMPORAL_TLS_CLIENT_CERT_PATH: '/my/cert.pem',
      TEMPORAL_TLS_CLIENT_KEY_DATA: 'KEY',
      TEMPORAL_TLS_SERVER_NAME: 'name',
    };
    const keyFile = join(data, 'tls', 'client-key.pem');
    expect((await temporal(settings, data))!.tls).toEqual({ certFile: '/my/cert.pem', keyFile, caFile: undefined, serverName: 'name' });
    expect(await readFile(keyFile, 'utf8')).toBe('KEY');
    expect((await stat(keyFile)).mode & 0o077).toBe(0);
    await rm(data, { recursive: true });
  });
});
