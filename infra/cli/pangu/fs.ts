import type { Command } from 'commander';
import { registerWorkControl } from '../cluster/work.ts';
import { registerAdopt } from './fs-adopt.ts';
import { registerAttributes } from './fs-attributes.ts';
import { registerCopy } from './fs-copy.ts';
import { registerFsck } from './fs-fsck.ts';
import { registerNames } from './fs-names.ts';
import { registerRead } from './fs-read.ts';
import { registerSpace } from './fs-space.ts';
import { registerTrash } from './fs-trash.ts';
import { registerUndrain } from './fs-undrain.ts';
import { registerWork } from './fs-work.ts';

/** `feitian fs …`: files in Pangu. `registerNames` adds mkdir, mv, clone and rm; `registerWork` adds balance, drain and repair. */
export function register(program: Command): void {
  const fs = program.command('fs').description('files in Pangu; paths are /a/b or pangu://<cluster>/a/b');
  registerCopy(fs);
  registerRead(fs);
  registerNames(fs);
  registerSpace(fs);
  registerAttributes(fs);
  registerTrash(fs);
  registerFsck(fs);
  registerAdopt(fs);
  registerWork(fs);
  registerUndrain(fs);
  registerWorkControl(fs.commandsGroup('Aliases of "feitian work":'));
}
