import { readFileSync } from 'node:fs';
import { assert, expect, it } from 'vitest';
import { hashOf } from '../../../../../activities/fuxi/hash.ts';
import { parseJob } from '../../../../../services/fuxi/core/document/document.ts';
import { decodeJob, encodeJob } from '../../../../../services/fuxi/core/document/encoding.ts';
import { linkTables } from '../../../../../services/fuxi/core/document/link-tables.ts';
import type { Versions } from '../../../../../services/fuxi/core/record/dependency.ts';
import { versionsByName } from '../../../../../services/fuxi/core/record/key-names.ts';
import { definitionOf } from '../../../../../services/fuxi/core/reuse/task-definition.ts';
import { randomJob } from './random-job.ts';

/** By seed, what the code of commit 450234e2 gives for `hashOf([parsed.job, definitions])`. A change of `randomJob` needs new ones. */
const RELEASED: Record<string, string> = JSON.parse(readFileSync(new URL('released-hashes.json', import.meta.url), 'utf8'));

it('gives the bytes that release 0.3 signs and hashes, also after a payload', () => {
  for (const [seed, hash] of Object.entries(RELEASED)) {
    const { document, links } = randomJob(Number(seed));
    const parsed = parseJob(document);
    assert(parsed.ok, `seed ${seed}`);
    for (const job of [parsed.job, decodeJob(JSON.parse(JSON.stringify(encodeJob(parsed.job))))]) {
      const linked = linkTables(job, links);
      assert(linked.ok, `seed ${seed}`);
      const definitions = Object.values(linked.job.tasks).map((task) => versionsByName(definitionOf(task, false) as Versions));
      expect(hashOf([encodeJob(job), definitions]), `seed ${seed}`).toBe(hash);
    }
  }
});
