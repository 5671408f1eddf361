import { expect, spyOn, test } from "bun:test"
import * as fs from "node:fs"
import { join } from "node:path"
import { allFamilies } from "@reefkv/engine"
import { bytes, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect } from "effect"
import { createFile, dataRole } from "../../src/info/storeFile.ts"
import { OpsWriter } from "../../src/journal/opsCodec.ts"
import { TreeFile } from "../../src/trees/TreeFile.ts"
import { Draft, draftPath } from "../../src/worker/Draft.ts"
import { FileServant } from "../../src/worker/workerProtocol.ts"
import { rowsInFile } from "../digestFiles.ts"
import { temporaryDirectory } from "../temporary.ts"

const create = (file: string) => createFile(file, dataRole, "a".repeat(32))
const refuseDeletions = () =>
  spyOn(fs, "rmSync").mockImplementation(() => {
    throw Object.assign(new Error("read-only file system"), { code: "EROFS" })
  })

test("a failed flush is answered although its draft cannot be deleted, and that draft is never continued", () =>
  runScoped(
    Effect.gen(function* () {
      const path = join(yield* temporaryDirectory, "data.db")
      for (const file of [path, draftPath(path)]) create(file)
      const db = new Database(path)
      const servant = new FileServant(db, path)
      const piece = new OpsWriter()
      piece.put("default", bytes(1), bytes(1))
      const write = (ops: Uint8Array) => servant.answer({ id: 1, type: "write", ops, isFirst: true })
      {
        using _ = refuseDeletions()
        expect(write(bytes(255))).toMatchObject({ type: "failed", message: expect.stringMatching(/.; .*EROFS/) })
        expect(servant.answer({ id: 2, type: "copyNext" }).type).toBe("failed")
        for (const lastBatch of [1, 2]) {
          expect(write(piece.written()).type).toBe("done")
          expect(servant.answer({ id: 2, type: "commit", lastBatch }).type).toBe("done")
        }
      }
      const draft = new Database(draftPath(path))
      expect(rowsInFile(draft)).toBe(0)
      draft.close()
      expect(servant.answer({ id: 3, type: "copyNext" })).toMatchObject({ type: "done", hasMore: true })
      expect(fs.existsSync(draftPath(path))).toBe(false)

      create(draftPath(path))
      expect(servant.answer({ id: 3, type: "copyNext" })).toMatchObject({ type: "done", hasMore: false })
      servant.close()
      db.close()
    })
  ))

const outdate = "INSERT OR REPLACE INTO store_info VALUES ('last_batch', '7')"
const refuseRows = "CREATE TRIGGER refuse BEFORE INSERT ON blocks BEGIN SELECT RAISE(ABORT, 'refused'); END"

test.each([
  { problem: "is outdated", sql: outdate, first: "write" },
  { problem: "is outdated", sql: outdate, first: "clear" },
  { problem: "refuses rows", sql: refuseRows, first: "write" }
])("a flush that begins with a $first succeeds beside a draft that $problem and cannot be deleted", ({ first, sql }) =>
  runScoped(
    Effect.gen(function* () {
      const path = join(yield* temporaryDirectory, "data.db")
      for (const file of [path, draftPath(path)]) create(file)
      new Database(draftPath(path)).exec(sql).close()
      const db = new Database(path)
      const servant = new FileServant(db, path)
      const [deletion, piece] = [new OpsWriter(), new OpsWriter()]
      deletion.deleteRange("default", bytes(2), bytes(3))
      piece.put("default", bytes(1), bytes(1))
      {
        using deletions = refuseDeletions()
        if (first === "clear")
          expect(servant.answer({ id: 1, type: "clear", ops: deletion.written(), partOf: 1 }).type).toBe("done")
        expect(servant.answer({ id: 2, type: "write", ops: piece.written(), isFirst: true }).type).toBe("done")
        expect(servant.answer({ id: 3, type: "commit", lastBatch: 1 }).type).toBe("done")
        expect(deletions).toHaveBeenCalled()
        deletions.mockClear()
        expect(servant.answer({ id: 2, type: "write", ops: piece.written(), isFirst: true }).type).toBe("done")
        expect(servant.answer({ id: 3, type: "commit", lastBatch: 2 }).type).toBe("done")
        expect(deletions).not.toHaveBeenCalled()
        expect(servant.answer({ id: 4, type: "copyNext" })).toMatchObject({ type: "failed", code: "EROFS" })
      }
      expect(rowsInFile(db)).toBe(1)
      expect(servant.answer({ id: 5, type: "copyNext" })).toMatchObject({ type: "done", hasMore: true })
      expect(fs.existsSync(draftPath(path))).toBe(false)
      servant.close()
      db.close()
    })
  )
)

test("a draft that was left behind opens, but not with a damaged range in any family", () =>
  runScoped(
    Effect.gen(function* () {
      const path = join(yield* temporaryDirectory, "data.db")
      create(path)
      const source = new Database(path)
      for (const cf of [...allFamilies, undefined]) {
        create(draftPath(path))
        const db = new Database(draftPath(path))
        if (cf !== undefined) new TreeFile(db).write([{ type: "damagedRange", cf, start: bytes(5), end: undefined }])
        db.close()
        const draft = Draft.open(source, path, true)
        expect(draft !== undefined, `${cf}`).toBe(cf === undefined)
        draft?.close()
      }
      source.close()
    })
  ))
