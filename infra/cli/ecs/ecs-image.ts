import type { Command } from 'commander';
import { diskName } from '../../../services/ecs/contract.ts';
import { type Image, listImages, removeImage } from '../../../services/ecs/images.ts';
import { ossClientOf } from '../../../services/ots/objects.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { type ClusterConnection, onCluster, onPangu, usePangu } from '../../connect/cluster.ts';
import type { DebianOptions } from '../../images/build-debian.ts';
import { UsageError } from '../../terminal/action.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatBytes, formatTime } from '../../terminal/units.ts';
import { list } from '../shared/arguments.ts';
import { verb } from '../shared/verb.ts';

/** `feitian ecs image …`: disk images from which guests (VMs and containers) are created. */
export function registerImages(ecs: Command): void {
  const image = ecs.command('image').description('disk images from which VMs and containers are made');

  verb(image, 'ls', 'list the images', 'feitian ecs image ls').run(onPangu, (pangu: PanguClient) => listImages(pangu), listText);

  verb(
    image,
    'add <name> <source>',
    'make an image of a raw or qcow2 disk, a tar of a root file system, or an archive of Docker or OCI, also if compressed with gzip, xz or zstd',
    'feitian ecs image add web ./web.qcow2',
    'feitian ecs image add base https://example.com/disk.raw.xz',
    'feitian ecs image add tools oss://images/tools.tar.gz',
    'feitian ecs image add saved pangu://local/disks/saved.raw',
  ).run(
    onCluster,
    async (connection: ClusterConnection, name: string, source: string) => {
      const { addImage } = await import('../../images/add-image.ts');
      const objects = ossClientOf({ kuafu: connection.kuafu, cluster: connection.cluster.name });
      return usePangu(connection, (pangu) => addImage({ pangu, objects }, parseName(name), source));
    },
    addedText,
  );

  verb(
    image,
    'build <system>',
    'build an image from packages; the only system is debian',
    'feitian ecs image build debian',
    'feitian ecs image build debian --name web --include nginx,git',
  )
    .option('--name <name>', 'name of the image', 'debian')
    .option('--suite <suite>', 'release of Debian', 'bookworm')
    .option('--include <packages>', 'more packages, separated by commas', (text, before: string[] = []) => [...before, ...list(text)])
    .option('--mirror <url>', "the only source of packages, also for the guests (default: Debian's servers, with security updates)")
    .run(
      onPangu,
      async (pangu: PanguClient, system: string, options: DebianOptions & { name: string }) => {
        if (system !== 'debian') throw new UsageError(`only debian can be built; add a disk of ${system} with: feitian ecs image add`);
        const { addDebian } = await import('../../images/add-image.ts');
        return addDebian(pangu, parseName(options.name), options);
      },
      addedText,
    );

  verb(
    image,
    'remove <name>',
    'move an image to the trash; guests that were made from it are not affected',
    'feitian ecs image remove web',
  ).run(
    onPangu,
    async (pangu: PanguClient, name: string) => {
      await removeImage(pangu, parseName(name));
      return { removed: name };
    },
    ({ removed }) => `removed the image ${removed}`,
  );
}

function parseName(name: string): string {
  const problem = diskName.safeParse(name).error?.issues[0];
  if (problem) throw new UsageError(`the name of an image ${problem.message}`);
  return name;
}

/** An image can run as a container if it has a root file system (`root`). */
const kindsOf = ({ isBootable, root }: Image): string => [...(isBootable ? ['vm'] : []), ...(root ? ['container'] : [])].join(', ');

const addedText = (image: Image): string => `added the image ${image.name}: ${formatBytes(image.bytes)}, runs as ${kindsOf(image)}`;

function listText(images: Image[]): string {
  if (images.length === 0) return 'no images; build one with: feitian ecs image build debian';
  return renderTable(
    ['image', right('size'), 'added', 'runs as'],
    images.map((image) => [
      image.name,
      formatBytes(image.bytes),
      formatTime(image.createdAtMs),
      image.problem ? `nothing: ${image.problem}` : kindsOf(image),
    ]),
  );
}
