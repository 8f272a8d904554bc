/** Finds the libraries of the node's NVIDIA driver. They must have the version of its kernel module, so images for CUDA come without them. */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';

const DRIVER_LIBRARY = /^lib(?:cuda|cudadebugger|nvcuvid|nvoptix|nvidia-[\w-]+)\.so(?:\.\d+)*$/;
/** Where Debian, Red Hat and Arch keep their 64-bit libraries. */
const DIRECTORIES = [`/usr/lib/${process.arch === 'arm64' ? 'aarch64' : 'x86_64'}-linux-gnu`, '/usr/lib64', '/usr/lib'];

export async function findDriverLibraries(): Promise<string[]> {
  for (const directory of DIRECTORIES) {
    const names = await readdir(directory).catch((): string[] => []);
    if (names.includes('libcuda.so.1')) return names.filter((name) => DRIVER_LIBRARY.test(name)).map((name) => join(directory, name));
  }
  return [];
}
