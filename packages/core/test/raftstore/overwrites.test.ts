/** The size that a region reports while its values are overwritten, with the default size of regions. */
import { expect, test } from "bun:test"
import { EngineError } from "@reefkv/engine"
import { sampleOverwrite } from "../../src/raftstore/command/measure.ts"
import { RegionSize } from "../../src/raftstore/state/regionSize.ts"

const mib = 2 ** 20
const key = new Uint8Array(16)

const regionOf = (replicas = 3) => {
  const size = RegionSize.estimate({ bytes: 19 * mib, keys: 1_000 })
  const counts = { read: 0, written: 0 }
  /** `oldValue` answers the lookups. */
  const write = (bytes: number, valueBytes: number, oldValue: (value: Uint8Array) => Uint8Array | undefined) => {
    const put = { type: "put", cf: "default", key, value: new Uint8Array(valueBytes) } as const
    const get = () => {
      const old = oldValue(put.value)
      counts.read += old?.length ?? 0
      return old
    }
    const store = { config: { regionSplitBytes: 96 * mib }, engine: { latest: { get } } }
    const peer = { size, region: { peers: Array(replicas) } }
    for (const end = counts.written + bytes; counts.written < end; counts.written += valueBytes) {
      size.onWrite(put)
      sampleOverwrite(store, peer, put)
    }
  }
  return { counts, size, write }
}
const same = (value: Uint8Array) => value

test.each([1_000, 50_000, 65_000, 100_000, mib])("overwrites of %d bytes keep the size, and read little", (bytes) => {
  const { counts, size, write } = regionOf()
  write(120 * mib, bytes, same)
  expect(size.likelyBytes).toBe(19 * mib)
  expect(size.bytes).toBeGreaterThan(139 * mib)
  expect(counts.read / counts.written).toBeLessThanOrEqual(0.025)
})

test("new keys and larger values count as growth, and smaller values do not lower the size", () => {
  const grownBy = (oldValue) => {
    const { size, write } = regionOf()
    write(40 * mib, 10_000, oldValue)
    return Math.round(size.likelyBytes / mib) - 19
  }
  expect([undefined, new Uint8Array(5_000), new Uint8Array(90_000)].map((old) => grownBy(() => old))).toEqual([
    40, 20, 0
  ])
})

test("a scan replaces the sampled size, and a merge adds two", () => {
  const { size, write } = regionOf()
  write(40 * mib, 10_000, same)
  expect(RegionSize.sum(size, size).likelyBytes).toBe(38 * mib)
  const since = size.mark()
  write(10 * mib, 10_000, same)
  size.onMeasured({ bytes: 25 * mib, keys: 1_000 }, since)
  expect(size.likelyBytes).toBe(25 * mib)
})

test("an unreadable old value counts as absent, and an only replica looks nothing up", () => {
  const [failing, alone] = [regionOf(), regionOf(1)]
  failing.write(10 * mib, 10_000, () => {
    throw new EngineError({ reason: "io", message: "EIO" })
  })
  alone.write(10 * mib, 10_000, same)
  expect([failing.size.likelyBytes, alone.counts.read]).toEqual([failing.size.bytes, 0])
})

/** Repeats a cycle of puts until 120 MiB are written, and returns the reported growth as a share of the true growth. */
const reportedShareOf = (cycle: ReadonlyArray<readonly [valueBytes: number, kind: "new" | "overwrite"]>): number => {
  const { counts, size, write } = regionOf()
  let grownBytes = 0
  while (counts.written < 120 * mib) {
    for (const [valueBytes, kind] of cycle) {
      write(1, valueBytes, kind === "new" ? () => undefined : same)
      if (kind === "new") grownBytes += key.length + valueBytes
    }
  }
  return (size.likelyBytes - 19 * mib) / grownBytes
}

test.each([
  [100_000, 8],
  [mib, 100],
  [4 * mib, 70_000]
])("new values of %d bytes count as growth between overwrites of %d bytes", (newBytes, overwriteBytes) => {
  const share = reportedShareOf([
    [newBytes, "new"],
    [overwriteBytes, "overwrite"]
  ])
  expect(share).toBeCloseTo(1, 1)
})

test.each([
  [8_176, 8_176],
  [16_368, 16_368],
  [120_000, 70_000]
])("lookups do not fall into step with new values of %d and overwrites of %d bytes", (newBytes, overwriteBytes) => {
  const share = reportedShareOf([
    [newBytes, "new"],
    [overwriteBytes, "overwrite"]
  ])
  expect(Math.abs(share - 1)).toBeLessThan(0.35)
})

test("the scan of a merged region does not subtract the overwrites from before the merge", () => {
  const { size, write } = regionOf()
  write(40 * mib, 10_000, same)
  const merged = RegionSize.sum(size, size)
  const since = merged.mark()
  merged.onWrite({ type: "put", cf: "default", key, value: key })
  merged.onMeasured({ bytes: 38 * mib, keys: 2_000 }, since)
  expect(merged.likelyBytes / mib).toBeCloseTo(38)
})
