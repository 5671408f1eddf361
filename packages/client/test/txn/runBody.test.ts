import { expect, test } from "bun:test"
import { Exit } from "effect"
import { callingTransaction, outsideTransaction, runAsyncBody } from "../../src/txn/attempt/runBody.ts"

test("calls from a function find its transaction, unless they are the library's own work", async () => {
  const txn = { isOpen: true, begin: () => {}, end: () => {} }
  const body = async () => {
    await Promise.resolve()
    return [callingTransaction(), outsideTransaction(callingTransaction)]
  }
  expect(await runAsyncBody(txn, body, true)).toEqual(Exit.succeed([txn, undefined]))
  expect(await runAsyncBody(txn, body, false)).toEqual(Exit.succeed([undefined, undefined]))
})
