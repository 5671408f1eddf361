import { expect, test } from "bun:test"
import { Effect } from "effect"
import { sendAlone } from "../../src/store/sendAlone.ts"

test.each([
  ["get", "KvGet"],
  ["rawBatchPut", "RawBatchPut"],
  ["pessimisticLock", "KvPessimisticLock"],
  ["pessimisticRollback", "KVPessimisticRollback"]
])("the member %s of a batch can be sent alone, as %s", (name, methodName) => {
  const call = (method) => Effect.succeed(method.name)
  const reply = Effect.runSync(sendAlone(call, { case: name, value: { context: undefined } }, 1_000, {}))
  expect(reply).toEqual({ case: name, value: methodName })
})
