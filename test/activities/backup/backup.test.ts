import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { MockActivityEnvironment } from '@temporalio/testing';
import { beforeEach, describe, expect, it } from 'vitest';
import { createBeginBackup } from '../../../activities/backup/begin-backup.ts';
import { createEndBackup } from '../../../activities/backup/end-backup.ts';
import { explainBackup, explainBegin } from '../../../activities/backup/failures.ts';
import { createReportBackup } from '../../../activities/backup/report-backup.ts';
import { createSaveParts } from '../../../activities/backup/save-parts.ts';
import type { PartTarget } from '../../../activities/backup/services.ts';
import { findSets, openStore } from '../../../services/backup/client.ts';
import { type BackupStore, FIXABLE, SAVE_STEPS, type SaveStep } from '../../../services/backup/contract.ts';
import { setName } from '../../../services/backup/core/sets.ts';
import { runProgram } from '../../../services/base/run-program.ts';
import { NuwaError } from '../../../services/nuwa/contract.ts';
import { namesIn, newStore, newStoreDirectory, SMALL_PARTS, STORE_KINDS, smallFiles, textPieces } from '../../helpers/backup-store.ts';
import { lacksMounts } from '../../helpers/requirements.ts';

const STEPS = Object.keys(SAVE_STEPS) as SaveStep[];

describe.each(STORE_KINDS)('the activities of a backup into %s', (kind) => {
  let to: string;
  let store: BackupStore;
  let saved: string[];
  let restoredFrom: string | undefined;
  /** Nodes of Nuwa. */
  const values = new Map<string, { value: Uint8Array; version: number }>();
  const nuwa = {
    get: async (path: string) => {
      if (!values.has(path)) throw new NuwaError('NoNode', path);
      return values.get(path)!;
    },
    create: async (path: string, value: Uint8Array) => {
      if (values.has(path)) throw new NuwaError('NodeExists', path);
      values.set(path, { value, version: 0 });
    },
    set: async (path: string, value: Uint8Array) => void values.set(path, { value, version: values.get(path)!.version + 1 }),
  };
  beforeEach(async () => {
    const { address, clear } = await newStore(kind);
    [to, store, saved, restoredFrom] = [address, openStore(address), [], undefined];
    values.clear();
    return clear;
  });

  const run = <Request, Reply>(activity: (request: Request) => Promise<Reply>, request: Request, runId = 'run-1'): Promise<Reply> =>
    new MockActivityEnvironment({ workflowExecution: { workflowId: 'backup', runId } }).run(activity, request);
  const services = (cluster = 'local') => {
    const save = Object.fromEntries(
      STEPS.map((step) => [
        step,
        async ({ store, prefixOf }: PartTarget) => {
          saved.push(step);
          const parts = SAVE_STEPS[step].map(async (part) => [part, await SMALL_PARTS[part](store, prefixOf(part))]);
          return Object.fromEntries(await Promise.all(parts));
        },
      ]),
    ) as never;
    return {
      backupSources: { cluster, storage: async () => `storage of ${cluster}`, restoredFrom: async () => restoredFrom, save },
      isRunning: async () => false,
      flushDatabaseLogs: async () => {},
      withClonedDisks: <T>(_set: string, readTables: () => Promise<T>) => readTables(),
      kuafu: {} as never,
      panguMaster: {} as never,
      nuwa: nuwa as never,
    };
  };
  let sets = 0;
  const newSet = (): string => setName(Date.UTC(2026, 0, 1) + ++sets * 1_000, 'abcdef');
  const backUp = async (objects: string[], options: { keep?: number; missing?: number } = {}): Promise<string> => {
    const set = newSet();
    await run(createBeginBackup(services()), { to, set });
    for (const step of STEPS) await run(createSaveParts(services()), { to, set, step, files: false });
    await smallFiles(store, set, objects, options.missing);
    await run(createEndBackup(services()), { to, set, files: true, keep: options.keep });
    return set;
  };

  it('save each part once, and leave a manifest and what it names', async () => {
    const set = newSet();
    await run(createBeginBackup(services()), { to, set });
    const first = await run(createSaveParts(services()), { to, set, step: 'nuwa', files: false });
    expect(await run(createSaveParts(services()), { to, set, step: 'nuwa', files: false })).toEqual(first);
    expect(saved).toEqual(['nuwa']);
    for (const step of STEPS) await run(createSaveParts(services()), { to, set, step, files: false });
    expect((await findSets(store)).map(({ manifest }) => manifest)).toEqual([undefined]);
    const end = { to, set, files: false };
    await run(createEndBackup(services()), end);
    await run(createEndBackup(services()), end);
    expect((await findSets(store))[0]!.manifest).toMatchObject({ set, cluster: 'local', parts: { nuwa: { index: 7 } } });
    const own = ['manifest.json', 'nuwa/nuwa.snapshot', 'postgres/chunks.jsonl.gz', 'temporal/temporal.db.gz'].map(
      (name) => `sets/${set}/${name}`,
    );
    expect(await namesIn(store)).toEqual(['backup.json', ...own]);
  });

  it('wait for the end of another run, and remove what it left unfinished', async () => {
    const [old, next] = [newSet(), newSet()];
    await run(createBeginBackup(services()), { to, set: old });
    await run(createSaveParts(services()), { to, set: old, step: 'nuwa', files: false });
    const asked: boolean[] = [];
    const isRunning = async (_workflowId: string, runId: string): Promise<boolean> => {
      expect([runId, (await findSets(store)).map(({ set }) => set)]).toEqual(['run-1', [old]]);
      asked.push(asked.length === 0);
      return asked.at(-1)!;
    };
    await run(createBeginBackup({ ...services(), isRunning }), { to, set: next }, 'run-2');
    expect(asked).toEqual([true, false]);
    expect((await findSets(store)).map(({ set }) => set)).toEqual([next]);
    // The old run, should it go on after all, hears that its set is gone.
    const late = run(createSaveParts(services()), { to, set: old, step: 'configuration', files: false });
    await expect(late).rejects.toMatchObject({ type: 'NotStored' });
  });

  it('remove old sets with the chunks that no other set names, and keep the newest whole one', async () => {
    const first = await backUp(['chunks/aa/1', 'chunks/aa/2']);
    const whole = await backUp(['chunks/aa/2', 'chunks/aa/3'], { keep: 2 });
    expect((await findSets(store)).map(({ set }) => set)).toEqual([first, whole]);
    await backUp(['chunks/aa/3', 'chunks/aa/4'], { keep: 2, missing: 1 });
    const last = await backUp(['chunks/aa/4'], { keep: 1, missing: 1 });
    expect((await findSets(store)).map(({ set }) => set)).toEqual([whole, last]);
    expect(await namesIn(store, 'chunks/')).toEqual(['chunks/aa/2', 'chunks/aa/3', 'chunks/aa/4']);
  });

  it('write nothing among the backups of another cluster', async () => {
    await backUp([]);
    const other = run(createBeginBackup(services('other')), { to, set: newSet() });
    await expect(other).rejects.toMatchObject({ type: 'BadStore', message: expect.stringContaining('of the cluster local') });
    await run(createBeginBackup(services('other')), { to, set: newSet(), takeOver: true });
    await expect(run(createBeginBackup(services()), { to, set: newSet() })).rejects.toMatchObject({ type: 'BadStore' });
  });

  it('write nothing where other things are', async () => {
    await store.put('holiday.jpg', textPieces('x'));
    const begin = run(createBeginBackup(services()), { to, set: newSet() });
    await expect(begin).rejects.toMatchObject({ type: 'BadStore', message: expect.stringContaining('holiday.jpg') });
    expect(await namesIn(store)).toEqual(['holiday.jpg']);
  });

  it('write nothing where backups have vanished: a disk may not be mounted', async () => {
    await run(createReportBackup(services()), { to, set: newSet(), problem: '' });
    const begin = (takeOver: boolean) => run(createBeginBackup(services()), { to, set: newSet(), takeOver });
    await expect(begin(false)).rejects.toMatchObject({ type: 'BadStore', message: expect.stringContaining('Is its disk mounted?') });
    expect(await namesIn(store)).toEqual([]);
    await begin(true);
    await begin(false);
  });

  it('do nothing in a cluster that was restored from the very set they write', async () => {
    const set = newSet();
    await run(createBeginBackup(services()), { to, set });
    restoredFrom = set;
    await expect(run(createSaveParts(services()), { to, set, step: 'databases', files: false })).rejects.toMatchObject({
      type: 'Restored',
    });
    expect(saved).toEqual([]);
  });
});

/** A disk of 1 MiB, which only root can make. */

describe('a directory that backups cannot use', () => {
  let directory: string;
  beforeEach(async () => {
    const made = await newStoreDirectory();
    directory = made.directory;
    return made.clear;
  });
  const bytes = async function* (): AsyncIterable<Uint8Array> {
    for (let i = 0; i < 4; i++) yield Buffer.alloc(1_048_576);
  };

  it('is refused at the begin with the reason', async () => {
    await writeFile(join(directory, 'file'), '');
    const failure = await openStore(join(directory, 'file'))
      .put('name', textPieces('x'))
      .catch((error) => explainBegin(error));
    expect(failure).toMatchObject({ type: 'BadStore', message: expect.stringContaining('it is not a directory') });
  });

  it.skipIf(lacksMounts())('is reported to the workflow, which waits until it is fixed', async () => {
    await runProgram('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'tmpfs', directory], { timeoutMs: 10_000 });
    try {
      const store = openStore(directory);
      const failureOf = (work: Promise<unknown>) => work.catch((error) => explainBackup(error));
      expect(await failureOf(store.put('large', bytes()))).toMatchObject({
        type: FIXABLE,
        message: expect.stringContaining('the disk is full'),
      });
      expect(await namesIn(store)).toEqual([]);
      await runProgram('mount', ['-o', 'remount,ro', directory], { timeoutMs: 10_000 });
      expect(await failureOf(store.put('small', textPieces('x')))).toMatchObject({
        type: FIXABLE,
        message: expect.stringContaining('the disk is read-only'),
      });
      await runProgram('mount', ['-o', 'remount,rw,size=8m', directory], { timeoutMs: 10_000 });
      await store.put('large', bytes());
    } finally {
      await runProgram('umount', [directory], { timeoutMs: 10_000 });
    }
  });
});
