import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { extract } from 'tar';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { type Host, readHost } from '../../../infra/directory/host-file.ts';
import { depart, enterAsCompute } from '../../../infra/hosts/compute/enter.ts';
import { refreshKeys, securityOf } from '../../../infra/hosts/keys/host-keys.ts';
import { readComputeHosts } from '../../../services/hosts/client.ts';
import { openIdentity } from '../../../services/zhongkui/client.ts';
import { REVOCATIONS_PATH } from '../../../services/zhongkui/contract.ts';
import { COMPUTE_NAME, COMPUTE_PROCESSES, HOST_DIRECTORIES, type MadeByHosts } from '../../fixtures/released/hosts/contents.ts';
import { lacksLinux } from '../../helpers/requirements.ts';
import { KeyedHosts } from '../../infra/hosts/keyed-hosts.ts';

const ARCHIVE = fileURLToPath(new URL('../../fixtures/released/hosts/58dec837.tar.gz', import.meta.url));

describe.skipIf(lacksLinux())('a compute host of the released version', () => {
  let hosts: KeyedHosts;
  let compute: Host;
  let made: MadeByHosts;

  beforeEach(async () => {
    hosts = new KeyedHosts();
    await extract({ file: ARCHIVE, cwd: hosts.dir, strict: true });
    made = JSON.parse(await readFile(join(hosts.dir, 'made.json'), 'utf8'));
    hosts.nuwa = await hosts.client((await hosts.server()).address, { ttlMs: 60_000 });
    const all = HOST_DIRECTORIES.map((name) => readHost(join(hosts.dir, name))!);
    compute = all.pop()!;
    for (const host of all) await hosts.boot(host);
  });
  afterEach(() => hosts.close());

  const members = async () => (await readComputeHosts(hosts.nuwa)).map(({ name, id }) => ({ name, id }));
  const revocations = async () => (await hosts.nuwa.list(REVOCATIONS_PATH)).children.map(({ path }) => path);
  const grantOf = async (host: Host) => (await openIdentity(securityOf(host, 'node').identityFile, { watch: false })).grant;
  const enter = (token: string): Promise<Host> =>
    enterAsCompute({ ...compute, rejoin: { ...compute.rejoin!, token } }, compute.rejoin!.target, compute.member.address);

  it('is still a member, and has valid keys after a renewal', async () => {
    expect(await members()).toEqual([{ name: COMPUTE_NAME, id: compute.member.id }]);
    expect(await refreshKeys(compute, COMPUTE_PROCESSES)).toEqual({});
    expect((await grantOf(compute)).expiresAtMs).toBeGreaterThan(Date.now());
  });

  it('joins anew with the token that it has kept, which ends its earlier rights', async () => {
    const earlier = await grantOf(compute);
    const entered = await enter(compute.rejoin!.token);
    expect(await refreshKeys(entered, COMPUTE_PROCESSES)).toEqual({});
    expect(await members()).toEqual([{ name: COMPUTE_NAME, id: entered.member.id }]);
    expect(await revocations()).toEqual([`${REVOCATIONS_PATH}/${earlier.id}`]);
  });

  it("can't join with a token that was revoked", async () => {
    await expect(enter(made.revokedToken)).rejects.toThrow('was revoked');
  });

  it('leaves', async () => {
    await refreshKeys(compute, COMPUTE_PROCESSES);
    await depart(compute);
    expect(await members()).toEqual([]);
    expect(await refreshKeys(compute, COMPUTE_PROCESSES)).toEqual({ isRemoved: true });
  });
});
