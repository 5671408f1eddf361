import { expect, test } from "bun:test"
import { TIMESTAMP_MAX } from "@reefkv/wire"
import { endOf, removeIfAllowed, removeLocks, rolledBack } from "../../../src/txn/locks/removeLocks.ts"
import { denied, inTurn, keyError, lockAt, otherTs, pessimistic, scriptedStores } from "../scriptedStores.ts"

test("prewritten locks are committed once each, and pessimistic locks are removed up to the newest that was seen", () => {
  const { parts, run, sent } = scriptedStores()
  const taken = [5n, 7n, 6n].map((lockForUpdateTs, i) => lockAt(`b${i}`, { ...pessimistic, lockForUpdateTs }))
  run(removeLocks(parts, [lockAt("a"), ...taken, lockAt("a")], endOf(9n), 100))
  expect(sent("resolveLock")).toMatchObject([{ keys: ["a"], startVersion: otherTs, commitVersion: 9n }])
  expect(sent("pessimisticRollback")).toMatchObject([{ keys: ["b0", "b1", "b2"], forUpdateTs: 7n }])
})

test("a pessimistic lock that was reported without its forUpdateTs is removed at any timestamp", () => {
  const { parts, run, sent } = scriptedStores()
  run(removeLocks(parts, [lockAt("a", pessimistic)], rolledBack, 100))
  expect(sent("pessimisticRollback")).toMatchObject([{ forUpdateTs: TIMESTAMP_MAX }])
})

test("a missing right leaves the locks in place, and any other refusal is an error", () => {
  const { answers, failureOf, parts, run } = scriptedStores()
  const remove = () => removeIfAllowed(parts, [lockAt("a")], rolledBack, 100)
  answers.resolveLock = inTurn({}, { error: denied }, { error: keyError({ abort: "broken" }) })
  expect([run(remove()), run(remove()), failureOf(remove()).reason]).toEqual([true, false, "refused"])
})
