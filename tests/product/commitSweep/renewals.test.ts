/** A program without type checks can return anything from the renewal of a commit limit. */
import { expect, test } from "bun:test"
import { virtualStore } from "../virtualStore.ts"

test.each([[undefined], ["soon"], [Number.NaN], [{ timestamp: 1n }], [2 ** 62]])(
  "a renewal that returns %p instead of a bigint does not let the transaction commit",
  async (result) => {
    await using virtual = await virtualStore()
    const { store } = virtual
    const call = store.transaction(
      (txn) => {
        txn.limitCommit({ timestamp: 1n, renew: async () => result })
        txn.put("a", "new")
      },
      { attempts: 2 }
    )
    expect(await call.catch((error) => error)).toMatchObject({ reason: "conflict" })
    expect(await store.transaction((txn) => txn.get("a"))).toBeUndefined()
  }
)

test("a limit with the timestamp 0n has passed, like any other old limit", async () => {
  await using virtual = await virtualStore()
  const call = virtual.store.transaction(
    (txn) => {
      txn.limitCommit({ timestamp: 0n, renew: async () => 0n })
      txn.put("a", "new")
    },
    { attempts: 2 }
  )
  expect(await call.catch((error) => error)).toMatchObject({ reason: "conflict" })
})
