/**
 * Bit flips in the data of a simulated disk, which the disk's checksums must detect. rotFiles.ts applies the same flips
 * to real files.
 */
import { type ColumnFamily, columnFamilies, type EngineService, type RaftLogService } from "@reefkv/engine"
import type { MemoryDisk } from "@reefkv/engine-memory"
import { hex } from "@reefkv/wire"
import type { Rng } from "../world/Rng.ts"

/** Inverts `bits` in the byte at `byte` modulo the value's length. If the value is empty, its checksum changes instead. */
export type DiskFlip =
  | {
      readonly kind: "value"
      readonly cf: ColumnFamily
      readonly key: Uint8Array
      readonly byte: number
      readonly bits: number
    }
  | { readonly kind: "key"; readonly cf: ColumnFamily; readonly key: Uint8Array }
  | {
      readonly kind: "entry"
      readonly groupId: number
      readonly index: number
      readonly byte: number
      readonly bits: number
    }
  | { readonly kind: "state"; readonly groupId: number; readonly byte: number; readonly bits: number }

/** The keys and log entries of a disk before the changes. */
export interface Content {
  readonly keys: ReadonlyMap<ColumnFamily, ReadonlyArray<Uint8Array>>
  readonly groups: ReadonlyArray<{
    readonly groupId: number
    readonly first: number
    readonly last: number
    readonly hasState: boolean
  }>
}
export interface Open {
  readonly engine: EngineService
  readonly raftLog: RaftLogService
}

export const allEntries = { start: new Uint8Array(0), end: new Uint8Array(0), limit: Number.MAX_SAFE_INTEGER }

export const contentOf = ({ engine, raftLog }: Open): Content => ({
  keys: new Map(
    columnFamilies.map((cf) => {
      const keys: Array<Uint8Array> = []
      engine.latest.scan(cf, allEntries, (key) => {
        keys.push(key)
      })
      return [cf, keys] as const
    })
  ),
  groups: raftLog.groups().map((groupId) => {
    const { truncated, lastIndex, state } = raftLog.group(groupId)!
    return { groupId, first: truncated.index + 1, last: lastIndex, hasState: state !== undefined }
  })
})

/** Returns a random bit flip in existing data, or undefined if the disk has no data of the randomly chosen kind. */
export const drawFlip = (content: Content, rng: Rng): DiskFlip | undefined => {
  const byte = rng.below(4096)
  const bits = rng.between(1, 255)
  const kind = rng.pick(["value", "value", "entry", "state", "key"] as const)
  if (kind === "value" || kind === "key") {
    const cf = rng.pick(columnFamilies)
    const keys = content.keys.get(cf)!
    if (keys.length === 0) return undefined
    const key = rng.pick(keys)
    return kind === "key" ? { kind, cf, key } : { kind, cf, key, byte, bits }
  }
  const groups = content.groups.filter(({ first, last, hasState }) => (kind === "state" ? hasState : first <= last))
  if (groups.length === 0) return undefined
  const { groupId, first, last } = rng.pick(groups)
  return kind === "state"
    ? { kind, groupId, byte, bits }
    : { kind, groupId, index: rng.between(first, last), byte, bits }
}

/**
 * Names the location of a flip. Callers use the name to avoid flipping a location twice, which could undo the first
 * flip.
 */
export const placeOf = (flip: DiskFlip): string =>
  "cf" in flip
    ? `${flip.cf} ${hex(flip.key)}`
    : `${flip.kind === "entry" ? `entry ${flip.index}` : "state"} of group ${flip.groupId}`
export const describeFlip = (flip: DiskFlip): string => ("cf" in flip ? `${flip.kind} of ` : "") + placeOf(flip)

/** Applies the flip to a memory disk. Returns false if the target does not exist or was already corrupted. */
export const flipMemory = (disk: MemoryDisk, flip: DiskFlip): boolean => {
  switch (flip.kind) {
    case "value":
      return disk.flipValue(flip.cf, flip.key, flip.byte, flip.bits)
    case "key":
      return disk.flipKey(flip.cf, flip.key)
    case "entry":
      return disk.flipEntry(flip.groupId, flip.index, flip.byte, flip.bits)
    case "state":
      return disk.flipState(flip.groupId, flip.byte, flip.bits)
  }
}
