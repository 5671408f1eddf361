/**
 * The leases of etcd's clients, in memory. A lease expires when it is not renewed for its TTL; the service then deletes
 * it and its keys. After a restart each lease starts with its full TTL, as in etcd after a change of leader.
 *
 * `unsaved` holds the ids of the leases whose state in memory may differ from the disk.
 */
import type { mvccpb } from "@reefkv/wire"
import { nameOf } from "./KeyRange.ts"

/** A shorter TTL is raised to this value, as in etcd with its default election timeout. */
export const leaseTtlSecondsMin = 2
/** The longest TTL that a lease may have, as in etcd. */
export const leaseTtlSecondsMax = 9_000_000_000
export const leasesMax = 100_000

export interface Lease {
  readonly id: bigint
  readonly ttlSeconds: number
  /** When the lease expires, on the monotonic clock. */
  expiresMs: number
  readonly keys: Set<string>
}

export class Leases {
  readonly unsaved = new Set<bigint>()
  private readonly saved = new Set<bigint>()
  private readonly leases = new Map<bigint, Lease>()
  /** The lease of each key that has one. */
  private readonly leaseOfKey = new Map<string, Lease>()
  private readonly nowMs: () => number

  constructor(nowMs: () => number) {
    this.nowMs = nowMs
  }

  get size(): number {
    return this.leases.size
  }
  /** The ids of the persisted leases. Grants and revocations that are still being written are not reflected. */
  get ids(): ReadonlyArray<bigint> {
    return [...this.saved]
  }
  onSaved(): void {
    for (const id of this.unsaved) {
      if (this.leases.has(id)) this.saved.add(id)
      else this.saved.delete(id)
    }
    this.unsaved.clear()
  }
  get(id: bigint): Lease | undefined {
    return this.leases.get(id)
  }
  isExpired(lease: Lease): boolean {
    return lease.expiresMs <= this.nowMs()
  }
  expired(): ReadonlyArray<Lease> {
    return [...this.leases.values()].filter((lease) => this.isExpired(lease))
  }

  add(id: bigint, ttlSeconds: number): Lease {
    const lease = { id, ttlSeconds, expiresMs: 0, keys: new Set<string>() }
    this.renew(lease)
    this.restore(lease)
    return lease
  }
  renew(lease: Lease): void {
    lease.expiresMs = this.nowMs() + lease.ttlSeconds * 1_000
  }
  remove(lease: Lease): void {
    this.leases.delete(lease.id)
    this.unsaved.add(lease.id)
  }
  /** Undoes `remove`. */
  restore(lease: Lease): void {
    this.leases.set(lease.id, lease)
    this.unsaved.add(lease.id)
  }

  /** Rebuilds the record of which keys belong to which lease. `keys` must contain every existing key. */
  attachAll(keys: ReadonlyArray<mvccpb.KeyValue>): void {
    this.leaseOfKey.clear()
    for (const lease of this.leases.values()) lease.keys.clear()
    this.onChanges(keys)
  }
  /** Attaches keys to their leases, and detaches those that were deleted or have another lease now. */
  onChanges(changes: ReadonlyArray<mvccpb.KeyValue>): void {
    for (const { key, lease: id } of changes) {
      const name = nameOf(key)
      this.leaseOfKey.get(name)?.keys.delete(name)
      const lease = this.leases.get(id)
      if (lease === undefined) this.leaseOfKey.delete(name)
      else {
        lease.keys.add(name)
        this.leaseOfKey.set(name, lease)
      }
    }
  }
}
