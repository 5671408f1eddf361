/** The copy and the comparison of a conversion, between memory engines. */
import { expect, test } from "bun:test"
import { allFamilies, WriteBatch } from "@reefkv/engine"
import { runScoped } from "@reefkv/engine/testing"
import { makeMemoryEngine, makeMemoryRaftLog } from "@reefkv/engine-memory"
import { Effect } from "effect"
import { copyContents, findDifference } from "../../src/convert/contents.ts"
import { explainIn } from "../../src/convert/openParts.ts"
import { dump, entry, fill, type Store, text } from "./sample.ts"

const newStore = () => ({ engine: makeMemoryEngine(), raftLog: makeMemoryRaftLog(), explain: explainIn("memory") })
const ignore = () => {}

test("every row, group and entry arrives, also if they span several batches", () =>
  runScoped(
    Effect.gen(function* () {
      const [from, to] = [newStore(), newStore()]
      yield* fill(from, 4_100)
      const rows = 4_100 + 2 * allFamilies.length
      const progress: Array<number> = []
      const counts = yield* copyContents(from, to, (done) => progress.push(done))
      expect(counts).toEqual({ rows, groups: 3, entries: 4_100 })
      expect(progress).toEqual([4_096, 8_190, rows + 4_100])
      expect(dump(to)).toEqual(dump(from))
      expect(yield* findDifference(from, to, ignore)).toBeUndefined()
      yield* to.raftLog.append([{ groupId: 2, entries: [{ ...entry(4_107), kind: 7 }] }])
      expect(yield* findDifference(from, to, ignore)).toBe("the Raft log of group 2")
    })
  ))

const write = (batch: WriteBatch) => (store: Store) => store.engine.write(batch, { sync: true })
const append = (change) => (store: Store) => store.raftLog.append([{ entries: [], ...change }])
const lastEntry = (change) => append({ groupId: 2, entries: [{ ...entry(10), ...change }] })
const renamed = new WriteBatch().delete("write", text("row 1")).put("write", text("row 1!"), text("1"))

test.each([
  ["a value", write(new WriteBatch().put("write", text("row 1"), text("9"))), "the column family write"],
  ["a key", write(renamed), "the column family write"],
  ["the data of an entry", lastEntry({ data: text("other") }), "the Raft log of group 2"],
  ["the kind of an entry", lastEntry({ kind: 2 }), "the Raft log of group 2"],
  ["the term of an entry", lastEntry({ term: 4 }), "the Raft log of group 2"],
  ["a vote", append({ groupId: 1, state: text("other vote!") }), "the Raft log of group 1"],
  ["a first vote", append({ groupId: 9, state: text("") }), "the Raft log of group 9"],
  ["the index of a truncation", append({ groupId: 9, reset: { index: 6, term: 5 } }), "the Raft log of group 9"],
  ["the term of a truncation", append({ groupId: 9, reset: { index: 5, term: 6 } }), "the Raft log of group 9"],
  ["one more group", append({ groupId: 10, state: text("vote") }), "the Raft log of group 10"]
])("the comparison finds a difference in %s, on either side", (_, change, where) =>
  runScoped(
    Effect.gen(function* () {
      const [one, other] = [newStore(), newStore()]
      for (const store of [one, other]) yield* fill(store)
      yield* change(other)
      expect(yield* findDifference(one, other, ignore)).toBe(where)
      expect(yield* findDifference(other, one, ignore)).toBe(where)
    })
  )
)
