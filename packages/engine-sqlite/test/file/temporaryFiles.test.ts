import { expect, test } from "bun:test"
import { existsSync, readdirSync, readlinkSync, writeFileSync } from "node:fs"
import { Effect } from "effect"
import { connect } from "../../src/file/connection.ts"
import { newPath } from "../temporary.ts"

/** A temporary file of SQLite has no name, so only its descriptor shows it. */
const temporaryFiles = () =>
  readdirSync("/proc/self/fd")
    .map((fd) => `/proc/self/fd/${fd}`)
    .filter((link) => existsSync(link) && readlinkSync(link).endsWith("(deleted)"))

test.skipIf(process.platform !== "linux")("a statement that changes many pages needs no temporary file", () =>
  Effect.gen(function* () {
    const path = yield* newPath
    writeFileSync(path, "")
    const before = temporaryFiles()
    const db = connect(path, { cacheBytes: 1 << 20, readonly: false })
    yield* Effect.addFinalizer(() => Effect.sync(() => db.close()))
    db.exec("BEGIN; CREATE TABLE pages (value BLOB NOT NULL)")
    for (let i = 0; i < 200; i++) db.exec("INSERT INTO pages VALUES (randomblob(3000))")
    db.exec("UPDATE pages SET value = randomblob(3001)")
    expect(temporaryFiles()).toEqual(before)
  }).pipe(Effect.scoped, Effect.runPromise)
)
