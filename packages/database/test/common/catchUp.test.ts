/** The error of a transaction that times out on a standby depends on whether it has caught up. */
import { expect, test } from "bun:test"
import { virtualStore } from "../../../reefkv/test/virtualStore.ts"
import { catchingUp } from "../../src/common/catchUp.ts"

test.each([
  ["during", 2_000, "unavailable"],
  ["after", 100, "deadline"]
])("a timeout %s a catch-up of %i ms has the reason %s", async (_, catchUpMs, reason) => {
  await using world = await virtualStore()
  const catchUp = {
    isNeeded: () => true,
    run: (signal: AbortSignal) => world.clock.pause(catchUpMs, signal),
    archive: "the archive"
  }
  const store = catchingUp(world.store, catchUp, () => true)
  const transaction = store.transaction((txn) => world.clock.pause(2_000, txn.signal), { timeoutMs: 1_000 })
  expect(await transaction.catch((error: unknown) => error)).toMatchObject({ reason })
})
