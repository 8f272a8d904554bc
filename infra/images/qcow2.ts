import { stat } from 'node:fs/promises';
import { EcsError } from '../../services/ecs/contract.ts';
import { checkDiskBytes } from '../../services/ecs/store-image.ts';
import { ProgramFailed, runImageTool } from './programs.ts';

/** Byte offsets of header fields; see docs/interop/qcow2 in QEMU. */
const HEADER_OFFSETS = { version: 4, backingFile: 8, size: 24, encryption: 32, incompatibleFeatures: 72, end: 80 };
const EXTERNAL_DATA_FILE = 4n;
/** Exit code of `qemu-img check` for leaked clusters, which waste space but harm no data. */
const EXIT_LEAKS = 3;

const damaged = (reason: string): EcsError => new EcsError('BadImage', `this qcow2 file is cut off or damaged (${reason}); copy it again`);

/** Validates a qcow2 disk image. Call it before running qemu-img, which would open any local file that the header names. Errors: BadImage. */
export function checkQcow2Header(head: Buffer): void {
  if (head.length < HEADER_OFFSETS.end) throw damaged('its header is incomplete');
  const refuse = (what: string): never => {
    throw new EcsError('BadImage', `this qcow2 file ${what}; make a complete, plain one with: qemu-img convert -O qcow2`);
  };
  if (head.readBigUInt64BE(HEADER_OFFSETS.backingFile) !== 0n) refuse('has a backing file');
  if (head.readUInt32BE(HEADER_OFFSETS.version) >= 3 && head.readBigUInt64BE(HEADER_OFFSETS.incompatibleFeatures) & EXTERNAL_DATA_FILE)
    refuse('has an external data file');
  if (head.readUInt32BE(HEADER_OFFSETS.encryption) !== 0) refuse('is encrypted');
  checkDiskBytes(Number(head.readBigUInt64BE(HEADER_OFFSETS.size)));
}

/** Both paths must be absolute, because qemu-img takes `name:` for a protocol. Errors: BadImage. */
export async function qcow2ToRaw(file: string, raw: string, signal: AbortSignal): Promise<void> {
  const qemuImg = (verb: string, ...args: string[]): Promise<string> =>
    runImageTool('qemu-img', [verb, '-f', 'qcow2', ...args], { signal }).catch((error) => {
      if (!(error instanceof ProgramFailed) || /error while writing|\block\b/.test(error.output)) throw error;
      if (verb === 'check' && error.exitCode === EXIT_LEAKS) return '';
      throw damaged(error.output.split('\n')[0]!);
    });
  // qemu-img reads zeros beyond the end of a file, and its check misses a truncation within the last cluster.
  await qemuImg('check', file);
  const extents: { data: boolean; offset?: number; length: number }[] = JSON.parse(await qemuImg('map', '--output=json', file));
  const { size } = await stat(file);
  if (extents.some(({ data, offset, length }) => data && offset !== undefined && offset + length > size))
    throw damaged('its last cluster is incomplete');
  await qemuImg('convert', '-O', 'raw', file, raw);
}
