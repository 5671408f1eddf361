/** The queue of proposals: each caller is answered exactly once, whatever happens to its entry. */
import { describe, expect, test } from "bun:test"
import * as fc from "fast-check"
import type { RegionError } from "../../../src/raftstore/contract/RegionError.ts"
import type { WriteDone } from "../../../src/raftstore/contract/Router.ts"
import { AnswerBox, type PendingWrite, ProposalQueue } from "../../../src/raftstore/state/proposals.ts"

type Result = WriteDone | RegionError
const never = Number.POSITIVE_INFINITY

class Fixture {
  readonly queue = new ProposalQueue()
  readonly answers = new AnswerBox()
  readonly results = new Map<string, Array<Result>>()

  push(index: number, term: number, deadlineMs = never): void {
    const name = `${index}@${term}`
    this.results.set(name, [])
    const write: PendingWrite = {
      commands: [],
      bytes: 0,
      deadlineMs,
      trace: undefined,
      answer: (result) => void this.results.get(name)!.push(result)
    }
    this.queue.push({ type: "write", index, term, proposedMs: 0, version: 1, writes: [write] })
  }
  /** Applies the entry, and answers its callers if it was proposed here. */
  apply(index: number, term: number): boolean {
    const found = this.queue.takeApplied(index, term, this.answers)
    if (found?.type === "write") {
      for (const write of found.writes) this.answers.write(write, { _tag: "Written", index, term })
    }
    return found !== undefined
  }
  tags(): Record<string, ReadonlyArray<string>> {
    this.answers.flush()
    return Object.fromEntries([...this.results].map(([name, all]) => [name, all.map((one) => one._tag)]))
  }
}

describe("the queue of proposals", () => {
  test("the entry is applied: Written", () => {
    const f = new Fixture()
    f.push(6, 2)
    f.push(7, 2)
    expect(f.apply(6, 2)).toBe(true)
    expect(f.tags()).toEqual({ "6@2": ["Written"], "7@2": [] })
    f.queue.invariants(6)
  })

  test("another entry is applied at the index: StaleCommand for this proposal and for all later ones of its term", () => {
    const f = new Fixture()
    f.push(6, 2)
    f.push(7, 2)
    f.push(8, 2)
    expect(f.apply(6, 3)).toBe(false)
    expect(f.tags()).toEqual({ "6@2": ["StaleCommand"], "7@2": ["StaleCommand"], "8@2": ["StaleCommand"] })
    expect(f.queue.isEmpty).toBe(true)
  })

  test("the leader steps down: its proposals wait for their entries, and get UndeterminedResult after the grace period", () => {
    const f = new Fixture()
    f.push(6, 2)
    f.push(7, 2)
    f.queue.onLeadershipLost(1_000)
    f.queue.onTime(999, f.answers)
    expect(f.apply(6, 2)).toBe(true)
    f.queue.onTime(1_000, f.answers)
    expect(f.tags()).toEqual({ "6@2": ["Written"], "7@2": ["UndeterminedResult"] })
    // The entry is applied later. Its caller gets no second answer.
    expect(f.apply(7, 2)).toBe(true)
    expect(f.tags()["7@2"]).toEqual(["UndeterminedResult"])
  })

  test("elected again: a proposal at the same index in the new term replaces the old one only when it is applied", () => {
    const f = new Fixture()
    f.push(6, 2)
    f.push(7, 2)
    f.queue.onLeadershipLost(1_000)
    f.push(6, 4)
    expect(f.tags()).toEqual({ "6@2": [], "7@2": [], "6@4": [] })
    expect(f.apply(6, 4)).toBe(true)
    expect(f.tags()).toEqual({ "6@2": ["StaleCommand"], "7@2": ["StaleCommand"], "6@4": ["Written"] })
  })

  test("the grace period of a lost leadership does not end proposals of the next one", () => {
    const f = new Fixture()
    f.push(6, 2)
    f.queue.onLeadershipLost(1_000)
    f.push(9, 4)
    f.queue.onTime(1_000, f.answers)
    expect(f.tags()).toEqual({ "6@2": ["UndeterminedResult"], "9@4": [] })
    f.push(10, 4)
    f.queue.onSnapshot(8, f.answers)
    f.queue.onTime(5_000, f.answers)
    expect(f.tags()).toMatchObject({ "9@4": [], "10@4": [] })
  })

  test("a snapshot covers the index: UndeterminedResult, because it may contain the write", () => {
    const f = new Fixture()
    f.push(6, 2)
    f.push(7, 2)
    f.push(8, 2)
    f.queue.onSnapshot(7, f.answers)
    expect(f.tags()).toEqual({ "6@2": ["UndeterminedResult"], "7@2": ["UndeterminedResult"], "8@2": [] })
  })

  test("UndeterminedResult at the deadline of each caller", () => {
    const f = new Fixture()
    f.push(6, 2, 300)
    f.push(7, 2, 200)
    f.push(8, 2)
    f.queue.onTime(199, f.answers)
    expect(f.tags()["7@2"]).toEqual([])
    f.queue.onTime(200, f.answers)
    expect(f.tags()).toEqual({ "6@2": [], "7@2": ["UndeterminedResult"], "8@2": [] })
    f.queue.onTime(300, f.answers)
    expect(f.tags()["6@2"]).toEqual(["UndeterminedResult"])
  })

  test("the peer is destroyed or the store stops: all callers are answered", () => {
    const f = new Fixture()
    f.push(6, 2)
    f.push(7, 2)
    expect(f.queue.size).toBe(2)
    f.queue.clear({ _tag: "RegionNotFound", regionId: 1 }, f.answers)
    expect(f.tags()).toEqual({ "6@2": ["RegionNotFound"], "7@2": ["RegionNotFound"] })
    expect(f.queue.size).toBe(0)
  })

  test("a proposal out of order throws", () => {
    const f = new Fixture()
    f.push(6, 2)
    expect(() => f.push(6, 2)).toThrow("after 6@2")
    expect(() => f.push(7, 1)).toThrow("after 6@2")
  })

  test("once index i is applied, no proposal with an index ≤ i is left, and each caller has one answer at most", async () => {
    const step = fc.oneof(
      fc.record({ type: fc.constant("propose" as const), count: fc.integer({ min: 1, max: 4 }) }),
      fc.record({ type: fc.constant("apply" as const), count: fc.integer({ min: 1, max: 5 }), own: fc.boolean() }),
      fc.record({ type: fc.constant("lose" as const) }),
      fc.record({ type: fc.constant("time" as const), ms: fc.integer({ min: 1, max: 400 }) }),
      fc.record({ type: fc.constant("snapshot" as const), ahead: fc.integer({ min: 1, max: 6 }) })
    )
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const f = new Fixture()
        let term = 1
        let applied = 5
        let appliedTerm = 1
        let last = 5
        let nowMs = 0
        let own = new Map<number, number>()
        for (const one of steps) {
          switch (one.type) {
            case "propose":
              for (let i = 0; i < one.count; i++) {
                last++
                own.set(last, term)
                f.push(last, term, nowMs + 1_000)
              }
              break
            case "apply":
              for (let i = 0; i < one.count; i++) {
                // Either the last proposal of this peer, or an entry with which a leader of a higher term replaced it.
                const mine = own.get(applied + 1)
                if (mine === undefined || mine < appliedTerm || !one.own) {
                  if (mine !== undefined) {
                    term += 2
                    own = new Map()
                    f.queue.onLeadershipLost(nowMs + 300)
                  }
                  appliedTerm = Math.max(appliedTerm, term - 1)
                } else appliedTerm = mine
                applied++
                f.apply(applied, appliedTerm)
                last = Math.max(own.size === 0 ? applied : last, applied)
                f.queue.invariants(applied)
              }
              break
            case "lose":
              f.queue.onLeadershipLost(nowMs + 300)
              term += 2
              // The next leader may overwrite all entries that are not applied.
              last = applied
              break
            case "time":
              nowMs += one.ms
              f.queue.onTime(nowMs, f.answers)
              break
            case "snapshot":
              applied += one.ahead
              term += 2
              appliedTerm = term - 1
              last = applied
              own = new Map()
              f.queue.onLeadershipLost(nowMs + 300)
              f.queue.onSnapshot(applied, f.answers)
              f.queue.invariants(applied)
          }
        }
        f.queue.clear({ _tag: "RegionNotFound", regionId: 1 }, f.answers)
        for (const tags of Object.values(f.tags())) expect(tags.length).toBe(1)
        expect(f.queue.size).toBe(0)
      }),
      { numRuns: 300 }
    )
  })
})

test("an admin command that has timed out is not answered again when its entry is applied", () => {
  const { answers, queue } = new Fixture()
  const tags: Array<string> = []
  queue.push({ type: "admin", index: 6, term: 2, deadlineMs: 100, answer: ({ _tag }) => void tags.push(_tag) })
  queue.onTime(100, answers)
  const applied = queue.takeApplied(6, 2, answers)
  if (applied?.type !== "admin") throw new Error("the proposal is gone")
  answers.admin(applied, { _tag: "AdminDone", regions: [] })
  answers.flush()
  expect(tags).toEqual(["UndeterminedResult"])
})
