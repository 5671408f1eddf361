import { expect, spyOn, test } from "bun:test"
import * as fs from "node:fs"
import { join } from "node:path"
import { bytes, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect } from "effect"
import { draftPath } from "../../src/space/Draft.ts"
import { createFile, dataRole } from "../../src/storeFile.ts"
import { OpsWriter } from "../../src/table/opsCodec.ts"
import { FileServant } from "../../src/workerProtocol.ts"
import { writerStatements } from "../../src/writerStatements.ts"
import { temporaryDirectory } from "../temporary.ts"

test("a failed flush is answered although its draft cannot be deleted, and that draft is never continued", () =>
  runScoped(
    Effect.gen(function* () {
      const path = join(yield* temporaryDirectory, "data.db")
      const create = (file: string) => createFile(file, dataRole, "a".repeat(32))
      for (const file of [path, draftPath(path)]) create(file)
      const db = new Database(path)
      const servant = new FileServant(db, path, writerStatements)
      const piece = new OpsWriter()
      piece.put("default", bytes(1), bytes(1))
      const write = (ops: Uint8Array) => servant.answer({ id: 1, type: "write", ops, isFirst: true })
      {
        using _ = spyOn(fs, "rmSync").mockImplementation(() => {
          throw Object.assign(new Error("read-only file system"), { code: "EROFS" })
        })
        expect(write(bytes(255))).toMatchObject({ type: "failed", message: expect.stringMatching(/.; .*EROFS/) })
        expect(servant.answer({ id: 2, type: "copyNext" }).type).toBe("failed")
        for (const lastBatch of [1, 2]) {
          expect(write(piece.written()).type).toBe("done")
          expect(servant.answer({ id: 2, type: "commit", lastBatch }).type).toBe("done")
        }
      }
      const draft = new Database(draftPath(path))
      expect(draft.prepare("SELECT count(*) FROM cf_default").pluck().get()).toBe(0)
      draft.close()
      expect(servant.answer({ id: 3, type: "copyNext" })).toMatchObject({ type: "done", hasMore: true })
      expect(fs.existsSync(draftPath(path))).toBe(false)

      create(draftPath(path))
      expect(servant.answer({ id: 3, type: "copyNext" })).toMatchObject({ type: "done", hasMore: false })
      servant.close()
      db.close()
    })
  ))
