/** A cluster of one system as the measurement of a fault uses it. */
import type { Child } from "../../process/child.ts"

export const roleNames = ["all", "regions", "schedulers", "nothing"] as const
/** What the victim leads when its fault begins. etcd's victim is its leader, unless this is `nothing`. */
export type Role = (typeof roleNames)[number]

export interface Subject {
  readonly name: string
  readonly children: ReadonlyArray<Child>
  /** Waits until all servers have all data, and returns the index of the victim. */
  prepare(role: Role): Promise<number>
  /** Called just before the fault. From then on the cluster has its default settings. */
  release(): Promise<void>
  write(key: string): Promise<unknown>
  /** Watches all keys until `closeClient`. */
  watch(onChange: () => void): Promise<void>
  /** The first problem that names a machine, in the status of a server other than the victim. */
  problem(): Promise<string | undefined>
  closeClient(): Promise<void>
}

export const keyCount = 1_000
export const keyAt = (index: number): string => `key ${String(index).padStart(4, "0")}`
