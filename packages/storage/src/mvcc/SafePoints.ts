/** The safe point of the cluster, and those of the keyspaces that have their own. A value never changes: see `raised`. */
import type { SafePoint } from "@reefkv/core"
import { KEYSPACE_ID_NONE, type KeyRange, splitKeyspace } from "@reefkv/wire"

export class SafePoints {
  /** The highest of all: most reads need to be compared only with it. */
  readonly highest: bigint
  private readonly hasKeyspaces: boolean
  /** By keyspace id; `KEYSPACE_ID_NONE` is the cluster. */
  private readonly byScope: ReadonlyMap<number, bigint>

  /** `hasKeyspaces`: keys have the prefixes of API V2. */
  constructor(hasKeyspaces: boolean, byScope: ReadonlyMap<number, bigint> = new Map()) {
    this.hasKeyspaces = hasKeyspaces
    this.byScope = byScope
    this.highest = [...byScope.values()].reduce((a, b) => (a > b ? a : b), 0n)
  }

  /** Safe points never fall. Returns this value if `points` changes nothing. */
  raised(points: ReadonlyArray<SafePoint>): SafePoints {
    const higher = points.filter(({ keyspaceId, ts }) => ts > (this.byScope.get(keyspaceId) ?? -1n))
    if (higher.length === 0) return this
    const byScope = new Map(this.byScope)
    for (const { keyspaceId, ts } of higher) if (ts > (byScope.get(keyspaceId) ?? -1n)) byScope.set(keyspaceId, ts)
    return new SafePoints(this.hasKeyspaces, byScope)
  }

  /** The key's keyspace if it has its own safe point, otherwise `KEYSPACE_ID_NONE`. A stored key begins as its user key does. */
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

  /** For a range of user keys. One that leaves its keyspace must be above all safe points. */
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
