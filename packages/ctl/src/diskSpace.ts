/** The disk space of stores, from the sizes in the scheduler's list of stores. */
import { bytesText } from "@reefkv/backup"
import { parseSize } from "@reefkv/wire/parseSize"

/**
 * Parses a size from PD and rounds it to whole bytes. PD prints four digits, such as `66.16GiB`, which can give a
 * fraction of a byte.
 */
export const bytesIn = (size = "0B"): number =>
  Math.round(Number.parseFloat(size) * (parseSize(size.replace(/^[\d.]+/, "1"), "B") ?? 0))

export const freeText = (availableBytes: number, capacityBytes: number): string =>
  `${bytesText(availableBytes)} of ${bytesText(capacityBytes)} free`

interface StoreSpace {
  readonly store: { readonly id: number; readonly address: string; readonly state_name: string }
  readonly status: { readonly available?: string | undefined; readonly capacity?: string | undefined }
}

/**
 * Describes the free space of several stores, and names the store with the least. Stores on one host may share a disk,
 * so their space is not added up. Returns undefined if no store has reported a disk.
 */
export const spaceText = (stores: ReadonlyArray<StoreSpace>, isOnOneMachine: boolean): string | undefined => {
  const members = stores.filter(({ status, store }) => store.state_name !== "Tombstone" && bytesIn(status.capacity) > 0)
  const disks = members
    .map(({ status, store }) => ({ id: store.id, free: bytesIn(status.available), all: bytesIn(status.capacity) }))
    .sort((a, b) => a.free - b.free || a.id - b.id)
  const [least] = disks
  if (least === undefined) return undefined
  const hosts = members.map(({ store }) => store.address.replace(/:\d+$/, "")).filter((host) => host !== "")
  if (isOnOneMachine || new Set(hosts).size < hosts.length)
    return `store ${least.id} has the least space: ${freeText(least.free, least.all)}`
  const sum = (name: "free" | "all") => disks.reduce((total, disk) => total + disk[name], 0)
  return `${freeText(sum("free"), sum("all"))} summed over the stores; store ${least.id} has the least, ${bytesText(least.free)}`
}
