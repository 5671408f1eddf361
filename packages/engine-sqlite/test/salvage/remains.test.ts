import { expect, spyOn, test } from "bun:test"
import * as fs from "node:fs"
import { copyFileSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { WriteBatch } from "@reefkv/engine"
import { bytes, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect } from "effect"
import { pageBytes } from "../../src/contract/options.ts"
import { countCommit } from "../../src/file/commitCounter.ts"
import { sqliteRemains } from "../../src/salvage/data.ts"
import { Pages } from "../../src/salvage/Pages.ts"
import { makeSqliteStore } from "../../src/store/store.ts"
import { temporaryDirectory } from "../temporary.ts"
import { createRowFile, writeRowFile } from "./rowFile.ts"

test("a damaged frame of the write-ahead log is noticed, and later commits are still read", () =>
  runScoped(
    Effect.map(temporaryDirectory, (directory) => {
      const [path, copy] = [join(directory, "open.db"), join(directory, "copy.db")]
      const db = new Database(path)
      db.pragma("journal_mode = WAL")
      db.exec("CREATE TABLE t (text); INSERT INTO t VALUES ('first'); INSERT INTO t VALUES ('second')")
      copyFileSync(path, copy)
      const log = readFileSync(`${path}-wal`)
      db.close()
      for (const isDamaged of [false, true]) {
        if (isDamaged) log[log.indexOf("first")]! ^= 1
        writeFileSync(`${copy}-wal`, log)
        const pages = new Pages(copy)
        const found = [pages.isLogDamaged, pages.read(2).includes("second")]
        pages.close()
        expect(found).toEqual([isDamaged, true])
      }
    })
  ))

test("an unreadable frame at the end of the write-ahead log is not taken for an interrupted write", () =>
  runScoped(
    Effect.map(temporaryDirectory, (directory) => {
      const [path, copy] = [join(directory, "open.db"), join(directory, "copy.db")]
      const db = new Database(path)
      db.pragma("journal_mode = WAL")
      db.exec("CREATE TABLE t (text); INSERT INTO t VALUES ('last')")
      for (const suffix of ["", "-wal"]) copyFileSync(path + suffix, copy + suffix)
      db.close()
      const { readSync } = fs
      const badAt = readFileSync(`${copy}-wal`).indexOf("last")
      const read = (fd: number, buffer: Buffer, offset: number, length: number, at: number) => {
        if (at <= badAt && badAt < at + length) throw Object.assign(new Error("EIO"), { code: "EIO" })
        return readSync(fd, buffer, offset, length, at)
      }
      using _ = spyOn(fs, "readSync").mockImplementation(read as typeof readSync)
      const pages = new Pages(copy)
      pages.close()
      expect(pages.isLogDamaged).toBe(true)
    })
  ))

test("a write-ahead log that ends before its file is reported, and hides none of the file's pages", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      yield* Effect.scoped(makeSqliteStore({ directory }))
      const path = join(directory, "data.db")
      const db = new Database(path)
      const logs = ["older", "newer"].map((text) => {
        db.prepare("REPLACE INTO blocks VALUES (1, ?)").run(Buffer.from(text))
        countCommit(db)
        return readFileSync(`${path}-wal`)
      })
      const root = db.prepare("SELECT rootpage FROM sqlite_schema WHERE name = 'blocks'").pluck().get()
      db.close()
      const found = logs.map((log) => {
        writeFileSync(`${path}-wal`, log)
        const pages = new Pages(path)
        using _ = { [Symbol.dispose]: () => pages.close() }
        return [pages.isLogDamaged, pages.read(root).includes("newer")]
      })
      expect(found).toEqual([
        [true, true],
        [false, true]
      ])
    })
  ))

test("in version 4, SQLite's index names the keys of a lost page of values", () =>
  runScoped(
    Effect.map(temporaryDirectory, (directory) => {
      const batch = new WriteBatch().put("default", bytes(7), Buffer.from("the value"))
      const path = join(directory, "data.db")
      createRowFile(path)
      const file = writeRowFile(path, batch, 1)
      const start = Math.floor(file.indexOf("the value") / pageBytes) * pageBytes
      writeFileSync(path, file.fill(0, start, start + pageBytes))
      const remains = sqliteRemains(directory)
      const found = [...remains.read("default")]
      remains.close()
      expect(found).toEqual([{ type: "key", key: Buffer.of(7) }])
    })
  ))

test("values of every size around SQLite's limits for overflow pages are read whole", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      const sizes = [
        0,
        20_000,
        ...[980, 4_035, 5_070, 8_130].flatMap((from) => Array.from({ length: 30 }, (_, i) => from + i))
      ]
      const rows = sizes.map((size, i) => ({
        type: "row",
        key: Buffer.of(i),
        value: Buffer.alloc(size, `${i} of 13 bytes`)
      }))
      const batch = new WriteBatch()
      for (const cf of ["default", "write"] as const) for (const { key, value } of rows) batch.put(cf, key, value)
      yield* Effect.scoped(
        Effect.flatMap(makeSqliteStore({ directory }), ({ engine }) => engine.write(batch, { sync: false }))
      )
      const remains = sqliteRemains(directory)
      const found = [[...remains.read("default")], [...remains.read("write")]]
      remains.close()
      expect(found).toEqual([rows, rows])
    })
  ))
