import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT: string = fileURLToPath(new URL('../..', import.meta.url));

/** Receives the standard output and error of the test processes. Each run starts it anew. */
export const OUTPUT_LOG: string = join(ROOT, 'test-output.log');

export const RESULTS_FILE: string = join(ROOT, 'test-results.jsonl');

export const SOURCE_FOLDERS: readonly string[] = ['activities', 'dashboards', 'infra', 'services', 'workflows'];
