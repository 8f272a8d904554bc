import { homedir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The peers' scripts and sources. The default of `--peers`. */
export const PEERS_DIRECTORY = fileURLToPath(new URL('.', import.meta.url));

/** Downloaded and built programs. `lib.sh` uses the same directory. */
export const PEERS_HOME = process.env.PEERS_HOME ?? join(process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'), 'peers');
