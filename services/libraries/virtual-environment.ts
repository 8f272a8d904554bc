/** Gives installed Python packages a virtual environment on this node, so that `python3` sees none of the node's own packages. */
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Platform } from './platform.ts';

export async function createVirtualEnvironment(root: string, packages: string, { executable, version }: Platform): Promise<void> {
  const site = join(root, 'lib', `python${version}`, 'site-packages');
  await mkdir(site, { recursive: true });
  await mkdir(join(root, 'bin'));
  await writeFile(join(root, 'pyvenv.cfg'), `home = ${dirname(executable)}\ninclude-system-site-packages = false\n`);
  for (const name of ['python', 'python3', `python${version}`]) await symlink(executable, join(root, 'bin', name));
  // PYTHONPATH ignores the packages' own .pth files, and lets an old backport such as `pathlib` hide the standard module. This line corrects both.
  const path = JSON.stringify(packages);
  await writeFile(
    join(site, 'libraries.pth'),
    `import site, sys; sys.path[:] = [each for each in sys.path if each != ${path}]; site.addsitedir(${path})\n`,
  );
}
