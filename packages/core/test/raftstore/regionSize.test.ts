import { describe, expect, test } from "bun:test"
import type { WriteCommand } from "../../src/raftstore/contract/Router.ts"
import { RegionSize } from "../../src/raftstore/state/regionSize.ts"

const limits = { regionMaxBytes: 1000, regionSplitBytes: 640, regionMaxKeys: 100, regionSplitKeys: 64 }
const put = (bytes: number): WriteCommand => ({
  type: "put",
  cf: "default",
  key: new Uint8Array(10),
  value: new Uint8Array(bytes - 10)
})

describe("RegionSize", () => {
  test("grows with puts, and not with deletes", () => {
    const size = RegionSize.empty()
    size.onWrite(put(100))
    size.onWrite({ type: "delete", cf: "default", key: new Uint8Array(10) })
    expect([size.bytes, size.keys, size.estimated]).toEqual([100, 1, true])
  })

  test("a scan replaces the estimate; writes applied during the scan are added", () => {
    const size = RegionSize.empty()
    for (let i = 0; i < 10; i++) size.onWrite(put(100))
    const mark = size.mark()
    size.onWrite(put(50))
    size.onMeasured({ bytes: 300, keys: 3 }, mark)
    expect([size.bytes, size.keys, size.estimated]).toEqual([350, 4, true])
    size.onMeasured({ bytes: 350, keys: 4 }, size.mark())
    expect(size.estimated).toBe(false)
  })

  test("is outdated after deletes of an eighth of the keys, or of a range, until the next scan", () => {
    const size = RegionSize.estimate({ bytes: 1_600, keys: 16 })
    const deleteKey: WriteCommand = { type: "delete", cf: "default", key: new Uint8Array(10) }
    size.onWrite(deleteKey)
    expect(size.isOutdated).toBe(false)
    size.onWrite(deleteKey)
    expect(size.isOutdated).toBe(true)
    const mark = size.mark()
    size.onWrite({ type: "deleteRange", cf: "default", start: new Uint8Array(0), end: new Uint8Array(0) })
    size.onMeasured({ bytes: 1_400, keys: 14 }, mark)
    expect(size.isOutdated).toBe(true)
    size.onMeasured({ bytes: 0, keys: 0 }, size.mark())
    expect(size.isOutdated).toBe(false)
  })

  test("a scan is due above a limit of bytes or of keys", () => {
    const byBytes = RegionSize.empty()
    for (let i = 0; i < 10; i++) byBytes.onWrite(put(100))
    expect(byBytes.needsSplitCheck(limits, 0)).toBe(false)
    byBytes.onWrite(put(10))
    expect(byBytes.needsSplitCheck(limits, 0)).toBe(true)
    expect(RegionSize.estimate({ bytes: 5, keys: 101 }).needsSplitCheck(limits, 0)).toBe(true)
  })

  test("a requested split was not applied: another scan is due later, unless one finds no split key by then", () => {
    const size = RegionSize.estimate({ bytes: 2000, keys: 3 })
    size.onMeasured({ bytes: 2000, keys: 3 }, size.mark())
    size.expectSplit(5_000)
    expect([4_999, 5_000].map((nowMs) => size.needsSplitCheck(limits, nowMs))).toEqual([false, true])
    size.onMeasured({ bytes: 2000, keys: 3 }, size.mark())
    expect(size.needsSplitCheck(limits, 9_000)).toBe(false)
    size.expectSplit(9_000)
    size.onMeasured({ bytes: 10, keys: 1 }, size.mark())
    size.expectSplit(9_000)
    expect(size.needsSplitCheck(limits, 9_000)).toBe(false)
  })

  test("a membership change rejects the split that was requested before it: another scan is due at once", () => {
    const size = RegionSize.estimate({ bytes: 2000, keys: 3 })
    size.onMeasured({ bytes: 2000, keys: 3 }, size.mark())
    size.onMembersChanged(50)
    expect(size.needsSplitCheck(limits, 100)).toBe(false)
    size.expectSplit(5_000)
    size.onMembersChanged(100)
    expect(size.needsSplitCheck(limits, 100)).toBe(true)
  })

  test("a small write causes a scan only after ten intervals without another write", () => {
    const size = RegionSize.estimate({ bytes: 2000, keys: 3 })
    size.onMeasured({ bytes: 2000, keys: 3 }, size.mark())
    const isDueAfter = (intervals: number): boolean => {
      for (let i = 0; i < intervals; i++) size.onCheckInterval()
      return size.needsSplitCheck(limits, 0)
    }
    expect(isDueAfter(20)).toBe(false)
    size.onWrite(put(11))
    expect([isDueAfter(9), isDueAfter(1)]).toEqual([false, true])
  })

  test("a region that cannot be split is scanned again only after writes of 1/16 of the split size", () => {
    const size = RegionSize.estimate({ bytes: 2000, keys: 3 })
    expect(size.needsSplitCheck(limits, 0)).toBe(true)
    size.onMeasured({ bytes: 2000, keys: 3 }, size.mark())
    expect(size.needsSplitCheck(limits, 0)).toBe(false)
    size.onWrite(put(39))
    expect(size.needsSplitCheck(limits, 0)).toBe(false)
    size.onWrite(put(11))
    expect(size.needsSplitCheck(limits, 0)).toBe(true)
  })
})
