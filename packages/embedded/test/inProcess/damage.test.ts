import { expect, test } from "bun:test"
import { Damage } from "../../src/inProcess/Damage.ts"

test("a failed write is reported as a stop of the store, and not as damaged data", () => {
  const reported: Array<string> = []
  new Damage((message) => reported.push(message)).onStopped("writing: the disk is full")
  expect(reported).toEqual(["the store has stopped: writing: the disk is full"])
})
