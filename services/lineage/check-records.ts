/** Compares records with the data, and does the same for all records upstream of them. */

import { isDeepStrictEqual } from 'node:util';
import { inParallel } from '../base/in-parallel.ts';
import { quantity } from '../base/units.ts';
import { isStepTable } from '../fuxi/inputs-contract.ts';
import { abandonedBefore } from './abandoned-copies.ts';
import { inputReasons, ownInputsOf } from './check-inputs.ts';
import { hasChanged, inputKindOf } from './compare-data.ts';
import type { Output } from './contract.ts';
import { fedBack } from './core/feedback.ts';
import { freshnessOf, type GraphNode, isStale, type LocatedReason, propagate, truncateReasons } from './core/freshness.ts';
import { isDatabasePath, outputName } from './core/locations.ts';
import type { StoredRecord } from './read-records.ts';
import type { Snapshot } from './snapshot.ts';

export interface Checked {
  record: StoredRecord;
  reasons: LocatedReason[];
  ownInputs: Output[];
  isFedBack?: true;
}

interface RecordNode extends GraphNode, Checked {
  upstream: InputNode[];
  /** The output is no longer what the job has published. Its readers read other data, so the job's inputs say nothing about them. */
  isReplaced: boolean;
}

interface InputNode extends GraphNode {
  upstream: RecordNode[];
}

/** The driver pipelines the queries of this many records on the snapshot's connection. */
const CONCURRENCY = 32;

/** @returns the wanted records and those upstream, by id */
export async function checkRecords(snapshot: Snapshot, wanted: readonly StoredRecord[]): Promise<Map<string, Checked>> {
  const nodes = new Map<string, RecordNode>();
  const unchecked: RecordNode[] = [];
  const nodeOf = (record: StoredRecord): RecordNode => {
    if (nodes.has(record.id)) return nodes.get(record.id)!;
    const node: RecordNode = { record, reasons: [], ownInputs: [], freshness: 'fresh', upstream: [], isReplaced: false };
    nodes.set(record.id, node);
    unchecked.push(node);
    return node;
  };
  const inputNodes = new Map<StoredRecord[], InputNode>();
  const check = async (node: RecordNode): Promise<void> => {
    node.reasons = await ownReasons(snapshot, node.record);
    node.ownInputs = await ownInputsOf(snapshot, node.record);
    node.freshness = freshnessOf(node.reasons);
    node.isReplaced = node.reasons.some(({ kind }) => kind === 'outputChanged' || kind === 'outputGone');
    for (const { source } of node.record.inputs) {
      const read = await snapshot.recordsReadBy(source);
      if (!inputNodes.has(read)) inputNodes.set(read, { freshness: 'fresh', upstream: read.map(nodeOf) });
      node.upstream.push(inputNodes.get(read)!);
    }
  };
  wanted.forEach(nodeOf);
  while (unchecked.length > 0) await inParallel(unchecked.splice(0), CONCURRENCY, check);
  for (const job of new Set(wanted.map((record) => record.job))) {
    const found = fedBack([...nodes.values(), ...inputNodes.values()], job);
    for (const node of nodes.values()) if (found.has(node)) node.isFedBack = true;
  }
  for (const input of inputNodes.values()) input.upstream = input.upstream.filter(({ isReplaced }) => !isReplaced);
  propagate([...nodes.values(), ...inputNodes.values()]);

  const inherited = new Map([...inputNodes.values()].map((input) => [input, inheritedReasons(input)]));
  for (const { record, reasons, upstream } of nodes.values())
    for (const reason of upstream.flatMap((input) => inherited.get(input)!))
      if (
        reason.subject !== outputName(record.output) &&
        !reasons.some(({ kind, subject }) => kind === reason.kind && subject === reason.subject)
      )
        reasons.push(reason);
  for (const { reasons } of nodes.values()) reasons.sort((a, b) => Number(isStale(b)) - Number(isStale(a)));
  return nodes;
}

function inheritedReasons({ freshness, upstream }: InputNode): LocatedReason[] {
  if (freshness === 'fresh') return [];
  const kind = freshness === 'stale' ? 'inputStale' : 'inputUnknown';
  const causes = upstream.filter((node) => node.freshness === freshness);
  return truncateReasons(causes.map(({ record: { output, location } }) => ({ kind, subject: outputName(output), location })));
}

async function ownReasons(snapshot: Snapshot, record: StoredRecord): Promise<LocatedReason[]> {
  const { output, location, inputs, untracked } = record;
  const reasons: LocatedReason[] = [];
  const version = await snapshot.outputVersion(output);
  // The tables of a pipeline's steps expire, which makes nothing stale.
  const hasExpired = version === undefined && isStepTable(location);
  if (hasChanged('target', record.version, version) && !hasExpired)
    reasons.push({ kind: version ? 'outputChanged' : 'outputGone', subject: outputName(output), location });
  // A view shows the present rows of its inputs.
  const isView = (await snapshot.viewQuery(location)) !== undefined;
  for (const input of isView ? [] : inputs)
    for (const reason of await inputReasons(snapshot, record, input)) reasons.push({ ...reason, location: input.root });
  for (const source of isView ? [] : await snapshot.recordsBefore(record))
    if (hasChanged(inputKindOf(source.location), record.madeFrom![source.id], source.version) && isRerunOf(source, record))
      reasons.push({ kind: 'inputChanged', subject: outputName(source.output), location: source.location });
  for (const copy of inputs.some(({ root }) => isDatabasePath(root)) ? await abandonedBefore(snapshot, record) : [])
    reasons.push({ kind: 'inputUnknown', subject: copy.location, location: copy.location });
  const unknowns = [...outdatedRows(record), ...untracked];
  return [...reasons, ...truncateReasons(unknowns.map((subject): LocatedReason => ({ kind: 'untracked', subject, location })))];
}

/** Another run would not correct these rows, so they make the output `unknown`. A repair would repeat a stale one in vain. */
function outdatedRows({ output, abandonedBy, merges }: StoredRecord): string[] {
  const name = outputName(output);
  if (abandonedBy) return [`${name} is no longer updated, because its source has vanished or is no longer mirrored`];
  return merges?.leftoverRows ? [`${name} keeps up to ${quantity(merges.leftoverRows, 'row')} from before the change of its program`] : [];
}

/** Such as a run with `--select`. A run for another period may replace a table that only held this period's intermediate rows. */
const isRerunOf = (later: StoredRecord, { job, isDated, period, parameters }: StoredRecord): boolean =>
  later.job === job && (!isDated || later.period === period) && isDeepStrictEqual(later.parameters, parameters);
