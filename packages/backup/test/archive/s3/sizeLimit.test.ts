import { expect, test } from "bun:test"
import { attemptsMax } from "../../../src/archive/s3/Bucket.ts"
import { answer, refusal, scriptedS3 } from "../scriptedS3.ts"

test.each([
  ["proxy", answer(413, "<html></html>"), "unreachable"],
  ["server", refusal(400, "EntityTooLarge"), "invalid"]
])("the error names a %s's limit on the size of requests", async (_, step, expected) => {
  using s3 = await scriptedS3(...Array(attemptsMax).fill(step))
  const { message, reason } = await s3.failureOf(s3.archive.create("a", Uint8Array.of(1)))
  expect([reason, message]).toEqual([expected, expect.stringContaining("limits the size of requests")])
})
