/**
 * Requests that no correct client sends. A client with rights for one key can send them, so they must not end the process, and must not
 * leave a version without its value: the store would take that for damage, and halt the replica.
 */
import { expect, test } from "bun:test"
import { makeTxnWorld } from "./support/txns.ts"

test("the rollback of a lock that was written again after its commit is refused", async () => {
  const w = await makeTxnWorld()
  await w.prewrite(5, { a: "1" })
  await w.commit(5, 6, ["a"])
  await w.prewrite(5, { a: "1" }, { skipConstraintCheck: true })
  expect((await w.rollback(5, ["a"])).error?.abort).toBe("transaction 5 has committed at 6")
  await w.commit(5, 6, ["a"])
  expect(await w.get("a", 9)).toBe("1")
  await w.close()
})
