import { expect, test } from "bun:test"
import { toEngineError } from "../../src/file/sqliteError.ts"

test("the error of opening a file on a full disk says that the disk may be full", () => {
  const cause = Object.assign(new Error("disk I/O error"), { code: "SQLITE_IOERR_SHMSIZE" })
  const { message, reason } = toEngineError(cause, "reading what data.db is", "data.db")
  expect(message).toContain("the disk is probably full")
  expect(reason).toBe("io")
})
