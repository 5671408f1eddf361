import { expect, test } from "bun:test"
import { EngineError } from "@reefkv/engine"
import { encode, metapb, raft_serverpb } from "@reefkv/wire"
import { decodeCommand, encodeFirstEntry } from "../../src/raftstore/codec/commandCodec.ts"
import {
  afterElection,
  afterNewVersion,
  afterRecovery,
  beforeMerge,
  emptyLineage,
  judgePosition,
  mayHideCommits,
  readLineage
} from "../../src/raftstore/disk/lineage.ts"

const region = (id: number, version: number) => metapb.Region.create({ id, regionEpoch: { version, confVer: 1 } })
const applied = (appliedTerm: number, appliedIndex: number) => ({ appliedTerm, appliedIndex })
const viewOf = (lineage) => ({ get: () => lineage && encode(raft_serverpb.Lineage, lineage) })
/** Run 77 has led term 6 of region 1. */
const led = afterElection(readLineage(viewOf(undefined), region(1, 1), applied(5, 5)), 6, 6, 77)
const seen = { regionId: 1, version: 1, term: 6, runId: 77, index: 20 }

test("a leader's first entry has its run", () => {
  expect(decodeCommand(encodeFirstEntry(2 ** 32))).toEqual({ type: "empty", runId: 2 ** 32 })
})

test("a term ends before the next term's first entry, also if that names no run", () => {
  expect([20, 21].map((first) => judgePosition(afterElection(led, 7, first, 0), seen))).toEqual(["lost", "kept"])
})

test("a record that an older release has left behind counts only within its newest segment", () => {
  const judge = (version, term) => judgePosition(readLineage(viewOf(led), region(1, version), applied(term, 30)), seen)
  expect([judge(1, 6), judge(1, 7), judge(2, 6)]).toEqual(["kept", "unknown", "unknown"])
})

test("a missing, malformed or unreadable record proves nothing", () => {
  const fail = () => {
    throw new EngineError({ reason: "io", message: "EIO" })
  }
  for (const get of [() => undefined, () => Uint8Array.of(10, 9), () => new Uint8Array(), fail]) {
    expect(judgePosition(readLineage({ get }, region(1, 1), applied(6, 30)), seen)).toBe("unknown")
  }
})

test.each([1, 9])("unsafe recovery to version %d keeps only what the replica has applied", (version) => {
  const judge = (index: number) => {
    const before = readLineage(viewOf(led), region(1, 1), applied(6, index))
    return judgePosition(afterElection(afterRecovery(before, region(1, version), applied(6, index)), 9, 25, 88), seen)
  }
  expect([judge(19), judge(20)]).toEqual(["lost", "kept"])
})

test("an empty replacement has lost all positions, and a merge with its intact sibling does not bring them back", () => {
  const empty = emptyLineage(region(3, 5))
  expect(judgePosition(empty, seen)).toBe("lost")
  const [sibling, frozen] = [afterNewVersion(led, region(1, 2)), afterNewVersion(empty, region(3, 6))]
  const merged = afterNewVersion(beforeMerge(sibling, frozen, 7), region(1, 7))
  expect([seen, { ...seen, version: 2 }].map((one) => judgePosition(merged, one))).toEqual(["unknown", "kept"])
})

test("a term that another run or another region repeats is lost", () => {
  const later = afterElection(led, 7, 30, 88)
  const verdicts = [{}, { runId: 78 }, { regionId: 2 }].map((other) => judgePosition(later, { ...seen, ...other }))
  expect(verdicts).toEqual(["kept", "lost", "lost"])
})

test("a merge keeps the source's last range, and reports no loss for the segments that it drops", () => {
  const source = afterElection(readLineage(viewOf(undefined), region(2, 4), applied(5, 5)), 6, 6, 77)
  const merged = afterNewVersion(beforeMerge(led, afterNewVersion(source, region(2, 5)), 6), region(1, 6))
  const verdicts = [3, 4, 5].map((version) => judgePosition(merged, { ...seen, regionId: 2, version }))
  expect(verdicts).toEqual(["unknown", "kept", "unknown"])
})

/** The lineage after a term of `runId` with this many entries, including the first. */
const afterTerm = (lineage, runId: number, entries: number) => {
  const { index, regionId, term, version } = lineage.segments.at(-1)
  const elected = afterElection(lineage, term + 1, index + 1, runId)
  return readLineage(viewOf(elected), region(regionId, version), applied(term + 1, index + entries))
}
const atSeen = readLineage(viewOf(led), region(1, 1), applied(6, 25))
const other = afterTerm(readLineage(viewOf(undefined), region(2, 4), applied(5, 5)), 88, 9)
const mergedInto = (target, source, frozen) =>
  afterNewVersion(beforeMerge(target, afterNewVersion(source, frozen), 9), region(target.segments[0].regionId, 9))

test.each([
  ["the same process", afterTerm(afterTerm(atSeen, 77, 5), 77, 5), false, false],
  ["elections without writes", afterTerm(afterTerm(atSeen, 88, 1), 99, 1), false, false],
  ["a write of the present leader", afterTerm(atSeen, 88, 2), true, false],
  ["a write of an earlier leader", afterTerm(afterTerm(atSeen, 88, 2), 99, 1), true, true],
  ["a write of an older release", afterTerm(afterTerm(atSeen, 0, 2), 99, 1), true, true],
  ["a split, and an election in the child", afterTerm(afterNewVersion(atSeen, region(3, 2)), 88, 1), false, false],
  ["a split, and a write in the child", afterTerm(afterNewVersion(atSeen, region(3, 2)), 88, 2), true, false],
  ["a split by another process", afterNewVersion(afterTerm(atSeen, 88, 2), region(1, 2)), true, true],
  ["a merge of a region with other writers", mergedInto(atSeen, other, region(2, 5)), false, false],
  ["a merge into a region of another process", mergedInto(other, atSeen, region(1, 2)), true, false],
  ["a write before a merge", mergedInto(other, afterTerm(atSeen, 99, 2), region(1, 2)), true, true]
])("commits below the checkpoint after %s", (_, lineage, ifLedAtCheckpoint, otherwise) => {
  expect(judgePosition(lineage, seen)).toBe("kept")
  expect([true, false].map((led) => mayHideCommits(lineage, seen, led))).toEqual([ifLedAtCheckpoint, otherwise])
})
