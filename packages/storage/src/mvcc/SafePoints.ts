/**
 * The GC safe point of the cluster, and those of the keyspaces that have their own. Instances are immutable; `raised`
 * returns a new one.
 */
import type { SafePoint } from "@reefkv/core"
import { KEYSPACE_ID_NONE, type KeyRange, splitKeyspace } from "@reefkv/wire"

export class SafePoints {
  /** The highest of the safe points. Most reads are above it, and so need no other comparison. */
  readonly highest: bigint
  private readonly hasKeyspaces: boolean
  /** The safe points, indexed by keyspace id. `KEYSPACE_ID_NONE` stands for the cluster. */
  private readonly byScope: ReadonlyMap<number, bigint>

  /** `hasKeyspaces` is true if keys have the keyspace prefixes of API V2. */
  constructor(hasKeyspaces: boolean, byScope: ReadonlyMap<number, bigint> = new Map()) {
    this.hasKeyspaces = hasKeyspaces
    this.byScope = byScope
    this.highest = [...byScope.values()].reduce((a, b) => (a > b ? a : b), 0n)
  }

  /**
   * Returns the safe points raised to `points`. Lower values are ignored, and `this` is returned if nothing changes.
   */
  raised(points: ReadonlyArray<SafePoint>): SafePoints {
    const higher = points.filter(({ keyspaceId, ts }) => ts > (this.byScope.get(keyspaceId) ?? -1n))
    if (higher.length === 0) return this
    const byScope = new Map(this.byScope)
    for (const { keyspaceId, ts } of higher) if (ts > (byScope.get(keyspaceId) ?? -1n)) byScope.set(keyspaceId, ts)
    return new SafePoints(this.hasKeyspaces, byScope)
  }

  /**
   * Returns the id of the key's keyspace if that has its own safe point, and otherwise `KEYSPACE_ID_NONE`. The key can
   * be in user form or in stored form, because both begin with the same prefix.
   */
  scopeOf(key: Uint8Array | undefined): number {
    if (!this.hasKeyspaces || key === undefined || !this.hasOwn) return KEYSPACE_ID_NONE
    const id = splitKeyspace(key)?.keyspaceId ?? KEYSPACE_ID_NONE
    return this.byScope.has(id) ? id : KEYSPACE_ID_NONE
  }

  at(scope: number): bigint {
    return this.byScope.get(scope) ?? 0n
  }

  ofKeys(keys: ReadonlyArray<Uint8Array>): bigint {
    let highest = 0n
    for (const key of keys) {
      const ts = this.at(this.scopeOf(key))
      if (ts > highest) highest = ts
    }
    return highest
  }

  /** Returns the safe point for a range of user keys. If the range spans keyspaces, that is the highest safe point. */
  ofRange({ end, start }: KeyRange): bigint {
    if (!this.hasKeyspaces || !this.hasOwn) return this.at(KEYSPACE_ID_NONE)
    const first = splitKeyspace(start)
    const last = splitKeyspace(end)
    if (first === undefined || last === undefined) return this.highest
    const lastId = last.key.length === 0 ? last.keyspaceId - 1 : last.keyspaceId
    return lastId <= first.keyspaceId ? this.at(this.scopeOf(start)) : this.highest
  }

  private get hasOwn(): boolean {
    return this.byScope.size > (this.byScope.has(KEYSPACE_ID_NONE) ? 1 : 0)
  }
}
