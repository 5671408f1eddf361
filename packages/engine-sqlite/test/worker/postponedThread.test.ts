/** After a shortage of file descriptors, the worker thread takes over from the calling thread. */
import { expect, spyOn, test } from "bun:test"
import * as fs from "node:fs"
import { bytes, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { connect } from "../../src/file/connection.ts"
import { createFile, dataRole } from "../../src/info/storeFile.ts"
import { OpsWriter } from "../../src/journal/opsCodec.ts"
import { draftPath } from "../../src/worker/Draft.ts"
import { FileWorker } from "../../src/worker/FileWorker.ts"
import { newPath } from "../temporary.ts"

const failWith = (code: string) => () => {
  throw Object.assign(new Error(code), { code })
}

/** Too few descriptors for a thread, but enough for the work. */
const shortage = () => {
  const { openSync } = fs
  return spyOn(fs, "openSync").mockImplementation((file, ...rest) =>
    file === process.execPath ? failWith("EMFILE")() : openSync(file, ...rest)
  )
}

const withWorker = (body) => () =>
  runScoped(
    Effect.flatMap(newPath, (path) =>
      Effect.promise(async () => {
        createFile(path, dataRole, "id")
        const db = connect(path, { cacheBytes: 65_536, readonly: false })
        const worker = new FileWorker(path, db, true)
        const ask = (work) => new Promise((resolve) => worker.request(work, ({ code, type }) => resolve(code ?? type)))
        const askInShortage = (work) => {
          using _shortage = shortage()
          return ask(work)
        }
        try {
          await body({ ask, askInShortage, db, path, worker })
        } finally {
          await new Promise((resolve) => worker.close(resolve))
          db.close()
        }
      })
    )
  )

const write = (key: number) => {
  const ops = new OpsWriter()
  ops.put("default", bytes(key), bytes(key))
  return { type: "write", ops: ops.written(), isFirst: true }
}

test(
  "the thread starts after the shortage, but not within a transaction",
  withWorker(async ({ ask, askInShortage, worker }) => {
    expect(await askInShortage(write(1))).toBe("done")
    expect([await ask({ type: "commit", lastBatch: 1 }), worker.threaded]).toEqual(["done", false])
    expect([await ask(write(2)), await ask({ type: "commit", lastBatch: 2 })]).toEqual(["done", "done"])
    expect([worker.hasThread, worker.threaded]).toEqual([true, true])
  })
)

test(
  "writes between two requests probe for descriptors once",
  withWorker(({ worker }) => {
    using opens = shortage()
    for (let i = 0; i < 3; i++) worker.prepare()
    expect(opens).toHaveBeenCalledTimes(1)
  })
)

test(
  "a failed sync stays failed after the shortage",
  withWorker(async ({ ask, askInShortage, db }) => {
    spyOn(db, "pragma").mockImplementationOnce(failWith("SQLITE_IOERR_FSYNC"))
    expect(await askInShortage({ type: "checkpoint" })).toBe("SQLITE_IOERR_FSYNC")
    expect(await ask({ type: "checkpoint" })).toBe("SQLITE_IOERR_FSYNC")
  })
)

test(
  "the calling thread closes its draft, and the thread continues it",
  withWorker(async ({ ask, askInShortage, path, worker }) => {
    await askInShortage(write(1))
    await ask({ type: "commit", lastBatch: 1 })
    createFile(draftPath(path), dataRole, "id")
    expect(await askInShortage({ type: "copyNext" })).toBe("done")
    await ask({ type: "checkpoint" })
    // SQLite deletes the log with the last connection.
    expect([worker.hasThread, fs.existsSync(`${draftPath(path)}-wal`)]).toEqual([true, false])
    expect([await ask({ type: "copyNext" }), fs.existsSync(draftPath(path))]).toEqual(["done", true])
  })
)

test(
  "the thread waits until a dropped draft is deleted",
  withWorker(async ({ ask, askInShortage, worker }) => {
    {
      using _removal = spyOn(fs, "rmSync").mockImplementation(failWith("EIO"))
      expect(await askInShortage({ type: "dropDraft" })).toBe("EIO")
    }
    expect([await ask({ type: "dropDraft" }), worker.hasThread]).toEqual(["done", false])
    expect([await ask({ type: "checkpoint" }), worker.hasThread]).toEqual(["done", true])
  })
)
