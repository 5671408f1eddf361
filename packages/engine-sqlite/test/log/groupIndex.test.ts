/** A group's in-memory index: which rows it releases, what it caches, and how replayed changes are adjusted to it. */
import { expect, test } from "bun:test"
import { EntryCache } from "../../src/log/EntryCache.ts"
import { fitChange } from "../../src/log/fitChange.ts"
import { cacheBytesOf, GroupIndex } from "../../src/log/GroupIndex.ts"

const entry = (index: number) => ({ index, term: 2, kind: 0, data: new Uint8Array(10) })

/** Entries 11 to 15, in rows that are interleaved with those of other groups. */
const sample = () => {
  const group = new GroupIndex({ index: 10, term: 1 }, 0, undefined)
  for (const seq of [3, 4, 7, 9, 10]) group.push(seq, 2, 10)
  return group
}

test("replaced and compacted entries give up exactly their own rows", () => {
  expect(sample().tailRuns(12)).toEqual([
    [9, 10],
    [7, 7],
    [4, 4]
  ])
  expect(sample().tailRuns(1)).toEqual([
    [9, 10],
    [7, 7],
    [3, 4]
  ])
  expect(sample().tailRuns(16)).toEqual([])
  expect(sample().compact({ index: 14, term: 2 }).dead).toEqual([
    [3, 4],
    [7, 7],
    [9, 9]
  ])
})

test("the cache keeps exactly the newest entries that fit, over thousands of appends", () => {
  const cache = new EntryCache(4 * cacheBytesOf(entry(0)))
  const groups = [0, 1].map(() => new GroupIndex({ index: 0, term: 0 }, 0, undefined))
  const cachedCounts = new Set<number>()
  for (let index = 1; index <= 1_500; index++) {
    for (const group of groups) {
      group.push(index, 2, 10)
      cache.add(group, [entry(index)])
    }
    if (index > 2)
      for (const group of groups) cachedCounts.add([0, 1, 2].filter((back) => group.cached(index - back)).length)
  }
  expect([...cachedCounts]).toEqual([2])
})

const fit = (change, isMismatched = true) =>
  fitChange({ appends: [], destroyed: [], marks: [], ...change }, new Map([[1, sample()]]), () => isMismatched)

test.each([
  [1, 10, true],
  [1, 11, false],
  [1, 16, false],
  [1, 17, true],
  [2, 1, false],
  [2, 2, true]
])("a replayed append to the mismatched group %d at index %d resets its log: %p", (groupId, index, isReset) => {
  const append = { groupId, entries: [entry(index)] }
  expect(fit({ appends: [append] }).appends).toEqual([
    isReset ? { ...append, reset: { index: index - 1, term: 2 } } : append
  ])
  expect(fit({ appends: [append] }, false).appends).toEqual([append])
})

test("a replayed reset or vote of a mismatched group is not changed", () => {
  const appends = [
    { groupId: 1, entries: [entry(30)], reset: { index: 29, term: 1 } },
    { groupId: 1, entries: [], state: Uint8Array.of(1) }
  ]
  expect(fit({ appends }).appends).toEqual(appends)
})

test("a replayed compaction of a mismatched group is left out unless its log has the index", () => {
  const marks = [
    [1, 9],
    [1, 10],
    [1, 15],
    [1, 16],
    [2, 1]
  ].map(([groupId, index]) => [groupId, { index, term: 2 }])
  expect(fit({ marks }).marks).toEqual(marks.slice(1, 3))
  expect(fit({ marks }, false).marks).toEqual(marks)
})
