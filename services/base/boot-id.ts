import { readFileSync } from 'node:fs';

/** Linux's random id of this boot. It is the same in all containers of a host. Throws on other systems. */
export const readBootId = (): string => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
