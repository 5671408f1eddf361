import { expect, test } from "bun:test"
import { kvrpcpb } from "@reefkv/wire"
import { makeTxnWorld } from "../support/txns.ts"

test("a read of level RCCheckTS fails if the value is not the newest, or will soon not be", async () => {
  const w = await makeTxnWorld()
  const context = { ...w.context(), isolationLevel: kvrpcpb.IsolationLevel.RCCheckTS }
  await w.prewrite(1, { k: "old" })
  await w.commit(1, 2, ["k"])
  await w.lock(5, "k")
  expect(await w.get("k", 3, { context })).toBe("old")

  await w.prewrite(5, { k: "new" }, { forUpdateTs: 5n, pessimisticActions: [1] })
  // Level SI ignores this lock, because its transaction started later.
  expect(await w.get("k", 3)).toBe("old")
  await expect(w.get("k", 3, { context })).rejects.toThrow('"conflictTs":"5","conflictCommitTs":"0"')
  await w.commit(5, 6, ["k"])
  await expect(w.get("k", 3, { context })).rejects.toThrow('"conflictCommitTs":"6"')
  expect(await w.get("k", 6, { context })).toBe("new")

  // A rollback has not changed the value.
  await w.rollback(8, ["k"])
  expect(await w.get("k", 7, { context })).toBe("new")
  await w.close()
})
