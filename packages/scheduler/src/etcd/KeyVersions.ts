/**
 * All versions of etcd's keys that are still kept, in memory.
 *
 * - The revision rises by one with each transaction that changed a key. All changes of a transaction have its revision.
 * - A deletion is a version too: a tombstone, with `version` 0 and no value.
 * - Transactions run before they are on disk, so that one write can hold many transactions. `put` and `delete` add to
 *   the open transaction, and `seal` ends it. Reads outside transactions see sealed transactions only after `publish`
 *   has raised `revision`. `abort` removes the unpublished transactions instead.
 * - After `compact(r)`, reads and watches at revision `r` or later still work, and fail at older revisions. A version
 *   older than `r` is kept only if a read at `r` returns it.
 *
 * `unsaved` holds the revisions whose changes in memory may differ from the disk. `abort` does not clear it, because a
 * failed write may still have reached the disk, and the next write must correct that.
 */

import { firstNotBelow, mvccpb } from "@reefkv/wire"
import { isTombstone } from "../records/changesRecord.ts"
import { includes, type KeyRange, nameOf } from "./KeyRange.ts"

/** How many revisions are kept for watches that resume, and for reads of the past. PD keeps those of the last hour. */
export const historyRevisionsMax = 10_000
/** The maximum memory for versions that were replaced or deleted. Above it, older revisions are compacted earlier. */
const historyBytesMax = 64 * 1024 * 1024
/** What a version costs beside its key and value. So the limits in bytes also limit the number of keys. */
const versionOverheadBytes = 256

const sizeOf = (version: mvccpb.KeyValue): number => versionOverheadBytes + version.key.length + version.value.length

export class KeyVersions {
  /** The revision of the last published transaction. An etcd without any change has revision 1. */
  revision = 1
  /** The revision of the last sealed transaction. */
  private sealedRevision = 1
  /** The oldest revision that can be read. */
  compactedRevision = 0
  /** The total size of the newest version of each key, without tombstones. */
  liveBytes = 0
  /** The total size of replaced versions and tombstones. */
  historyBytes = 0
  readonly unsaved = new Set<number>()
  /** All keys that have a version, sorted. An insertion shifts the following elements, which copies 8 bytes per key. */
  private names: Array<string> = []
  /** The versions of each key, oldest first. */
  private readonly versions = new Map<string, Array<mvccpb.KeyValue>>()
  /** The changes of each revision, in the order in which its transaction made them. */
  private readonly changes = new Map<number, Set<mvccpb.KeyValue>>()

  /** Loads what is on disk. `revisions` must be in ascending order. */
  load(
    revisions: ReadonlyArray<{ readonly revision: number; readonly changes: ReadonlyArray<mvccpb.KeyValue> }>,
    compactedRevision: number
  ): void {
    for (const { changes } of revisions) for (const change of changes) this.push(change)
    this.unsaved.clear()
    this.names = [...this.versions.keys()].sort()
    this.revision = Math.max(this.revision, compactedRevision, revisions.at(-1)?.revision ?? 0)
    this.sealedRevision = this.revision
    this.compactedRevision = compactedRevision
    // A failed write may have left versions that were compacted.
    for (const name of [...this.names]) this.prune(name, compactedRevision)
  }

  /**
   * The revision at which the open transaction reads. It sees its own changes and the changes of all sealed
   * transactions.
   */
  get openRevision(): number {
    return this.changes.has(this.sealedRevision + 1) ? this.sealedRevision + 1 : this.sealedRevision
  }

  /** The key's version at a revision; undefined if the key did not exist then. */
  at(name: string, revision: number): mvccpb.KeyValue | undefined {
    const found = this.versions.get(name)?.findLast((version) => version.modRevision <= revision)
    return found === undefined || isTombstone(found) ? undefined : found
  }

  /** All keys of the range that exist at the revision, in order. */
  scan(range: KeyRange, revision: number): Array<mvccpb.KeyValue> {
    const found: Array<mvccpb.KeyValue> = []
    for (let at = this.position(range.start); at < this.names.length; at++) {
      const name = this.names[at] as string
      if (!includes(range, name)) break
      const version = this.at(name, revision)
      if (version !== undefined) found.push(version)
    }
    return found
  }

  /** The changes of one revision that are still kept. */
  changesAt(revision: number): ReadonlyArray<mvccpb.KeyValue> {
    return [...(this.changes.get(revision) ?? [])]
  }

  /** Writes a key in the open transaction. `key` and `value` are kept without a copy. */
  put(key: Uint8Array, value: Uint8Array, lease: bigint): void {
    const name = nameOf(key)
    const modRevision = this.sealedRevision + 1
    const before = this.at(name, modRevision)
    const createRevision = before?.createRevision ?? modRevision
    if (!this.versions.has(name)) this.names.splice(this.position(name), 0, name)
    this.push({ key, value, createRevision, modRevision, version: (before?.version ?? 0) + 1, lease })
  }
  /** Deletes a range in the open transaction, and returns the deleted versions. */
  delete(range: KeyRange): ReadonlyArray<mvccpb.KeyValue> {
    const deleted = this.scan(range, this.openRevision)
    for (const { key } of deleted) this.push(mvccpb.KeyValue.create({ key, modRevision: this.sealedRevision + 1 }))
    return deleted
  }
  /** Ends the open transaction, and returns its changes. A transaction without changes does not use up a revision. */
  seal(): ReadonlyArray<mvccpb.KeyValue> {
    const changes = this.changesAt(this.sealedRevision + 1)
    this.sealedRevision = this.openRevision
    return changes
  }
  /** Makes all sealed transactions visible. */
  publish(): void {
    this.revision = this.sealedRevision
  }
  /** Removes the open transaction and all sealed ones. */
  abort(): void {
    for (let revision = this.openRevision; revision > this.revision; revision--) {
      for (const change of this.changesAt(revision).toReversed()) this.pop(change)
    }
    this.sealedRevision = this.revision
  }

  /** Discards the history before revision `to`, which must be above `compactedRevision` and not above `revision`. */
  compact(to: number): void {
    for (let revision = this.compactedRevision; revision <= to; revision++) {
      for (const { key } of this.changesAt(revision)) this.prune(nameOf(key), to)
    }
    this.compactedRevision = to
  }
  /** Compacts what exceeds the limits of the history. */
  trim(): void {
    const oldest = this.revision - historyRevisionsMax
    if (oldest > this.compactedRevision) this.compact(oldest)
    while (this.historyBytes > historyBytesMax && this.compactedRevision < this.revision) {
      this.compact(this.compactedRevision + 1)
    }
  }

  /** Removes the key's versions that no read or watch from `revision` on can return. */
  private prune(name: string, revision: number): void {
    const versions = this.versions.get(name)
    if (versions === undefined) return
    const isNeeded = (version: mvccpb.KeyValue, at: number): boolean => {
      const next = versions[at + 1]
      const isReplaced = next !== undefined && next.modRevision <= revision
      return version.modRevision >= revision || !(isReplaced || isTombstone(version))
    }
    const firstNeeded = versions.findIndex(isNeeded)
    for (const version of versions.splice(0, firstNeeded < 0 ? versions.length : firstNeeded)) {
      this.historyBytes -= sizeOf(version)
      this.forget(version)
    }
    if (versions.length === 0) this.drop(name)
  }

  /** Adds the newest version of a key. */
  private push(version: mvccpb.KeyValue): void {
    const name = nameOf(version.key)
    const versions = this.versions.getOrInsert(name, [])
    this.countReplaced(versions.at(-1), 1)
    versions.push(version)
    this.countNewest(version, 1)
    const changes = this.changes.get(version.modRevision) ?? new Set()
    this.changes.set(version.modRevision, changes.add(version))
    this.unsaved.add(version.modRevision)
  }
  /** Undoes `push`. */
  private pop(version: mvccpb.KeyValue): void {
    const name = nameOf(version.key)
    const versions = this.versions.get(name) ?? []
    versions.pop()
    this.countNewest(version, -1)
    this.countReplaced(versions.at(-1), -1)
    this.forget(version)
    if (versions.length === 0) this.drop(name)
  }
  private countNewest(version: mvccpb.KeyValue, sign: 1 | -1): void {
    if (isTombstone(version)) this.historyBytes += sign * sizeOf(version)
    else this.liveBytes += sign * sizeOf(version)
  }
  private countReplaced(version: mvccpb.KeyValue | undefined, sign: 1 | -1): void {
    if (version === undefined || isTombstone(version)) return
    this.liveBytes -= sign * sizeOf(version)
    this.historyBytes += sign * sizeOf(version)
  }

  private forget(version: mvccpb.KeyValue): void {
    const changes = this.changes.get(version.modRevision)
    changes?.delete(version)
    if (changes?.size === 0) this.changes.delete(version.modRevision)
    this.unsaved.add(version.modRevision)
  }
  private drop(name: string): void {
    this.versions.delete(name)
    this.names.splice(this.position(name), 1)
  }

  /** The position of the first key that is not below `name`. */
  private position(name: string): number {
    return firstNotBelow(this.names.length, (at) => (this.names[at] as string) < name)
  }
}
