/** Stock hosts on one network, on which Feitian is installed as docs/deployment.md says. */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { chmod, mkdir, mkdtemp, readFile, symlink } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { create } from 'tar';
import { afterAll, beforeAll } from 'vitest';
import { ensureServerPrograms, ensureUiServer } from '../../infra/setup/temporal-server.ts';
import { TEMPORAL_VERSION, UI_VERSION } from '../../infra/setup/temporal-versions.ts';
import { ROOT } from '../runner/paths.ts';
import { createHostBridge, type HostBridge } from './host-bridge.ts';
import { COMPUTER_ADDRESS, type Debian, StockHost, stockRoot } from './stock-host.ts';

export const STOCK_MS_MAX = 1_800_000;

/** The first block of commands below a heading of the manual. */
export async function commandsOf(page: string, heading: string): Promise<string> {
  const text = await readFile(join(ROOT, 'docs', page), 'utf8');
  return /```sh\n(.*?)```/s.exec(text.split(`# ${heading}\n`)[1]!)![1]!;
}

export function useStockHosts(debian: Debian) {
  const all: StockHost[] = [];
  const mirror = createServer();
  let dir: string;
  let bridge: HostBridge;

  beforeAll(async () => {
    dir = await mkdtemp('/var/tmp/feitian-stock-');
    await chmod(dir, 0o755);
    bridge = createHostBridge(dir);
    const files = await temporalReleases(join(dir, 'releases'));
    mirror.on('request', (request, response) => response.end(files.get(basename(request.url!))));
    await once(mirror.listen(0, '127.0.0.1'), 'listening');
  }, STOCK_MS_MAX);
  afterAll(async () => {
    for (const host of all) await host.powerOff('SIGKILL');
    mirror.close();
    await bridge.remove();
  }, STOCK_MS_MAX);

  /** @returns a host that is off. It is a copy of `image`, which must be off too. */
  async function add(image?: StockHost): Promise<StockHost> {
    const host = new StockHost(all.length + 1, dir, bridge.name);
    all.push(host);
    host.env.FEITIAN_TEMPORAL_RELEASES = `http://${COMPUTER_ADDRESS}:${(mirror.address() as AddressInfo).port}`;
    await host.installFrom(image?.root ?? (await stockRoot(debian)));
    return host;
  }

  /** @returns a running host with the command `feitian` */
  async function addWithFeitian(): Promise<StockHost> {
    const host = await add();
    await promisify(execFile)('npm', ['pack', ROOT, '--silent'], { cwd: join(host.root, 'root') });
    await host.boot();
    await host.type(await commandsOf('deployment.md', 'What a host needs'));
    return host;
  }

  return { add, addWithFeitian };
}

/** Makes an account for a new member of a team, and logs in there. */
export async function addMember(host: StockHost, name: string, team: string): Promise<void> {
  const said = await host.type(`useradd --create-home --shell /bin/bash ${name}; feitian key create ${name} --team ${team} 2>&1`);
  await host.type(/feitian login .*/.exec(said)![0], name);
}

/** The files of Temporal's releases by name. They are packed from this computer's programs, since not every computer reaches the originals. */
async function temporalReleases(directory: string): Promise<Map<string, Buffer>> {
  const { server, sqlTool } = await ensureServerPrograms();
  const releases = [
    { name: `temporal_${TEMPORAL_VERSION}`, checksums: 'checksums.txt', programs: [server, sqlTool] },
    { name: `ui-server_${UI_VERSION}`, checksums: `ui-server_${UI_VERSION}_checksums.txt`, programs: [await ensureUiServer()] },
  ];
  const files = new Map<string, Buffer>();
  await mkdir(directory);
  for (const { name, checksums, programs } of releases) {
    for (const path of programs) await symlink(path, join(directory, basename(path)));
    const names = programs.map((path) => basename(path));
    const bytes = await create({ cwd: directory, follow: true, gzip: { level: 1 } }, names).concat();
    const archive = `${name}_linux_${process.arch === 'x64' ? 'amd64' : process.arch}.tar.gz`;
    files.set(archive, bytes).set(checksums, Buffer.from(`${createHash('sha256').update(bytes).digest('hex')}  ${archive}\n`));
  }
  return files;
}
