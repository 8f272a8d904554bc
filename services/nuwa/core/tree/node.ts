import { type Acl, type NodeStat, OPEN_ACL } from '../../contract.ts';
import { type PackedValue, unpackBytes } from './bytes.ts';
import type { Directory } from './directory.ts';

/**
 * A node of Nuwa's tree, like a ZooKeeper znode. There can be millions, so properties that few nodes have are in separate objects: `directory` for
 * nodes that had children, `rare` for ephemeral nodes, ACLs and similar. Besides its value (stored in `packed`), a plain leaf takes about 200 bytes:
 * its fields, two timestamps, its name, and its entry in the parent.
 */
export class TreeNode {
  packed: PackedValue;
  version = 0;
  createRevision: number;
  modifyRevision: number;
  createdAtMs: number;
  modifiedAtMs: number;
  creator: string;
  directory: Directory | undefined = undefined;
  rare: RareProps | undefined;

  constructor(from: { packed: PackedValue; revision: number; nowMs: number; creator: string; rare?: RareProps | undefined }) {
    this.packed = from.packed;
    this.createRevision = from.revision;
    this.modifyRevision = from.revision;
    this.createdAtMs = from.nowMs;
    this.modifiedAtMs = from.nowMs;
    this.creator = from.creator;
    this.rare = from.rare;
  }

  /** Unpacks the value at each call, so store the result if you need it more than once. */
  get value(): Uint8Array {
    return unpackBytes(this.packed);
  }

  get valueBytes(): number {
    return this.packed?.length ?? 0;
  }

  get hasValue(): boolean {
    return this.packed !== null;
  }

  /** The children; undefined if there are none. */
  get children(): Directory | undefined {
    return this.directory?.size ? this.directory : undefined;
  }

  get childCount(): number {
    return this.directory?.size ?? 0;
  }

  get nextSequence(): number {
    return this.directory?.nextSequence ?? 0;
  }

  get childVersion(): number {
    return this.directory?.childVersion ?? 0;
  }

  get childRevision(): number {
    return this.directory?.childRevision ?? this.createRevision;
  }

  get ephemeralOwner(): string | undefined {
    return this.rare?.ephemeralOwner;
  }

  get container(): boolean {
    return this.rare?.container ?? false;
  }

  get ttlMs(): number | undefined {
    return this.rare?.ttlMs;
  }

  get acl(): Acl {
    return this.rare?.acl ?? OPEN_ACL;
  }

  get aclVersion(): number {
    return this.rare?.aclVersion ?? 0;
  }
}

/** Properties that few nodes have. Immutable; replaced as a whole. */
export interface RareProps {
  readonly ephemeralOwner: string | undefined;
  readonly container: boolean;
  readonly ttlMs: number | undefined;
  /** Absent for the default ACL. */
  readonly acl: Acl | undefined;
  readonly aclVersion: number;
}

/** Returns undefined for a plain node. */
export function rarePropsOf(from: Partial<RareProps>): RareProps | undefined {
  const { ephemeralOwner, container = false, ttlMs, acl, aclVersion = 0 } = from;
  const plain = ephemeralOwner === undefined && !container && ttlMs === undefined && acl === undefined && aclVersion === 0;
  return plain ? undefined : { ephemeralOwner, container, ttlMs, acl, aclVersion };
}

export function statOf(node: TreeNode): NodeStat {
  return {
    createRevision: node.createRevision,
    modifyRevision: node.modifyRevision,
    createdAtMs: node.createdAtMs,
    modifiedAtMs: node.modifiedAtMs,
    version: node.version,
    childVersion: node.childVersion,
    childRevision: node.childRevision,
    aclVersion: node.aclVersion,
    ephemeralOwner: node.ephemeralOwner,
    valueBytes: node.valueBytes,
    childCount: node.childCount,
  };
}
