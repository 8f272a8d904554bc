/** Hosts that have only the modules for keys and the network of their agents, in this process: real files, TLS and Nuwa, each host at a loopback address of its own. */
import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { controlOf, type Host, writeHost } from '../../../infra/directory/host-file.ts';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import type { AgentContext } from '../../../infra/hosts/agent-context.ts';
import { createClusterKeys, enrol, keysModule, refreshKeys } from '../../../infra/hosts/keys/host-keys.ts';
import type { Refreshed } from '../../../infra/hosts/keys/refresh.ts';
import { networkModule } from '../../../infra/hosts/network/module.ts';
import { createInvitation } from '../../../infra/security/hosts/invitation.ts';
import type { Records } from '../../../infra/security/hosts/records.ts';
import { changeKeys } from '../../../infra/security/hosts/shared-keys.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { agentAddress, encode } from '../../../services/hosts/client.ts';
import { type Admission, type Applicant, CONTROL_PATH, type ControlHost } from '../../../services/hosts/contract.ts';
import { createKuafuClient } from '../../../services/kuafu/client.ts';
import type { Implementation } from '../../../services/kuafu/contract.ts';
import { serve } from '../../../services/kuafu/server.ts';
import type { NuwaClient } from '../../../services/nuwa/contract.ts';
import { openCertificateManager } from '../../../services/zhongkui/client.ts';
import { Harness } from '../../services/nuwa/harness.ts';

export const refresh = (host: Host): Promise<Refreshed> =>
  refreshKeys(host, [{ name: 'node', roles: ['pangu-chunk', 'tubo'] }, ...(controlOf(host) ? [{ name: 'nuwa', roles: ['nuwa'] }] : [])]);

export class KeyedHosts extends Harness {
  nuwa!: NuwaClient;
  readonly all: Host[] = [];
  subnet = `127.${randomInt(1, 255)}.${randomInt(256)}`;
  readonly #stops = new Map<Host, () => Promise<void>>();
  #control: ControlHost[] = [];

  /** @returns two control hosts and a node */
  async form(): Promise<[Host, Host, Host]> {
    this.nuwa = await this.client((await this.server()).address, { ttlMs: 60_000 });
    await this.nuwa.create(CONTROL_PATH, encode([]), { parents: true });
    const [a, b, node] = [this.add(), this.add(), this.add()];
    await this.appoint(a);
    await createClusterKeys(a);
    await this.boot(a);
    const token = await this.invite(a);
    await this.appoint(a, b);
    await this.join(b, a, token);
    await this.join(node, b, token);
    return [a, b, node];
  }

  add(address = `${this.subnet}.${this.all.length + 1}`): Host {
    const name = `h${this.all.length + 1}`;
    const member = { name, id: `id-${name}`, address, rack: name, joinedAtMs: 0 };
    const layout = clusterLayoutOf(join(this.dir, name));
    this.all.push({ cluster: 'test', member, control: this.#control, layout, program: '', variables: {}, monitoring: false });
    return this.all.at(-1)!;
  }

  async appoint(...hosts: Host[]): Promise<void> {
    this.#control = hosts.map(({ member: { name, address } }) => ({ name, address, nuwaId: name }));
    await this.nuwa.set(CONTROL_PATH, encode(this.#control));
    for (const host of this.all) host.control = this.#control;
  }

  change<T>({ layout }: Host, change: () => Promise<T>): Promise<T> {
    return changeKeys(layout, this.nuwa, change);
  }

  invite(host: Host, rest: Partial<Records['invitations']> = {}): Promise<string> {
    return this.change(host, () => createInvitation(host.layout, { expiresAtMs: Date.now() + 3_600_000, ...rest }));
  }

  async join(host: Host, server: Host, token: string): Promise<void> {
    const applicant = { ...host.member, isNameFixed: true, version: '1', clockMs: 0 };
    await enrol({ layout: host.layout, server: server.member.address, token, applicant });
    await writeHost(host);
    await this.boot(host);
  }

  /** The module's loop does not run, so that a test decides when a host hears of a change. */
  async boot(host: Host, { hasNuwa = true } = {}): Promise<void> {
    await refresh(host);
    const tls = await openCertificateManager({ files: host.layout.machine });
    const kuafu = createKuafuClient({ tls });
    this.onClose(() => kuafu.close().then(() => tls.close()));
    const connected = Promise.resolve({ kuafu, nuwa: hasNuwa ? this.nuwa : { get: () => Promise.reject(new Error('no majority')) } });
    const agent = { host, connected, log: silentLogger, signal: AbortSignal.abort() } as AgentContext;
    await this.serve(host, [...(await keysModule((applicant) => this.#admit(applicant))(agent)), ...(await networkModule(agent))]);
  }

  async serve(host: Host, implementations: Implementation[]): Promise<void> {
    await this.stop(host);
    const tls = await openCertificateManager({ files: host.layout.machine });
    const server = await serve({
      address: agentAddress(host.member),
      implementations,
      guard: 'none',
      tls,
      allowsAnonymous: true,
      log: silentLogger,
    });
    this.#stops.set(host, () => server.close({ graceMs: 0 }).then(() => tls.close()));
    this.onClose(() => this.stop(host));
  }

  async stop(host: Host): Promise<void> {
    await this.#stops.get(host)?.();
    this.#stops.delete(host);
  }

  async #admit({ id, clockMs }: Applicant): Promise<Admission> {
    if (Math.abs(clockMs - Date.now()) > 60_000) throw new Error('the clock is wrong');
    return { cluster: 'test', member: this.all.find(({ member }) => member.id === id)!.member, control: this.#control };
  }
}
