import { expect, test } from "bun:test"
import { toEngineError } from "../src/rocksdbError.ts"

test.each([
  ["Get failed: IO error: While pread offset 0 len 9: 000009.sst: Input/output error", "restart the process"],
  ["Resume failed: IO error: 000009.sst: Permission denied", "writable for this user, and restart the process"],
  ["Resume failed: IO error: While open a file for appending: 000009.sst: Too many open files", "restart the process"],
  ["Resume failed: IO error: No space left on device", "free space"],
  ["Resume failed: IO error: 000009.sst: No such file or directory", "if a restart does not help"],
  ["previous close failed. Call shutdown() to retry close, or destroy() to delete the database", "restart the process"]
])("the error %p advises: %s", (text, advice) => {
  const { message } = toEngineError(new Error(text), "writing", "data")
  expect(message).toContain(advice)
  expect(message).not.toContain("destroy")
})

test.each(["IO error: Permission denied", "IO error: Input/output error"])(
  "the error %p advises no restart",
  (text) => {
    expect(toEngineError(new Error(text), "writing", "data").message).not.toContain("restart")
  }
)
