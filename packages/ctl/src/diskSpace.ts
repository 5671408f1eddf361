/** The disk space of stores, from the sizes in the scheduler's list of stores. */
import { bytesText } from "@reefkv/backup/internal/data"
import { parseSize } from "@reefkv/wire/internal/parseSize"

/**
 * Parses a size from PD and rounds it to whole bytes. PD prints four digits, such as `66.16GiB`, which can give a
 * fraction of a byte.
 */
export const bytesIn = (size = "0B"): number =>
  Math.round(Number.parseFloat(size) * (parseSize(size.replace(/^[\d.]+/, "1"), "B") ?? 0))

export const freeText = (availableBytes: number, capacityBytes: number): string =>
  `${bytesText(availableBytes)} of ${bytesText(capacityBytes)} free`

interface StoreSpace {
  readonly store: { readonly id: number; readonly state_name: string }
  readonly status: { readonly available?: string | undefined; readonly capacity?: string | undefined }
}

/**
 * Names the store with the least free space. A sum would be wrong, because stores can share a disk. Returns undefined
 * if no store has reported a disk.
 */
export const leastFreeText = (stores: ReadonlyArray<StoreSpace>): string | undefined => {
  const [least] = stores
    .filter(({ status, store }) => store.state_name !== "Tombstone" && bytesIn(status.capacity) > 0)
    .map(({ status, store }) => ({ id: store.id, free: bytesIn(status.available), all: bytesIn(status.capacity) }))
    .sort((a, b) => a.free - b.free || a.id - b.id)
  return least && `store ${least.id} has the least space: ${freeText(least.free, least.all)}`
}
