import { expect, test } from "bun:test"
import { cpSync, mkdtempSync, renameSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { parseFolderCheck } from "@reefkv/wire"
import { Clock, Effect } from "effect"
import { makeFolderArchive } from "../../src/archive/folder/folderArchive.ts"
import { logName } from "../../src/log/readLog.ts"
import { hasSample, makeSharedFolder } from "../../src/service/SharedFolder.ts"

const write = (path, number, text) => makeFolderArchive(path).create(logName(number), Buffer.from(text))

/** A sleep returns at once, and only `pass` moves the time. */
const withLeader = (story) => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-folder-"))
  const [to, other] = ["archive", "other"].map((name) => join(directory, name))
  let nowMs = 0
  const clock = { monotonicTimeNanosUnsafe: () => BigInt(nowMs * 1e6), sleep: () => Effect.void }
  return Effect.gen(function* () {
    yield* write(to, 2, "newest")
    const leader = yield* makeSharedFolder(to, () => 2)
    const compare = Effect.fnUntraced(function* (path, beforeLook?, afterLook?) {
      const sample = yield* leader.check({ address: "b", to })
      beforeLook?.()
      const result = (yield* hasSample(path, sample)) ? "found" : sample
      afterLook?.()
      yield* leader.check({ address: "b", result, to })
      return leader.withOtherFolder()
    })
    yield* story({ compare, leader, other, pass: (ms) => (nowMs += ms), to })
  })
    .pipe(Effect.provideService(Clock.Clock, clock), Effect.runPromise)
    .finally(() => rmSync(directory, { recursive: true }))
}

test.each([
  ["no folder", () => Effect.void],
  ["an older copy", (path) => write(path, 1, "older")],
  ["another log", (path) => write(path, 2, "others")]
])("a node with %s is reported until it shares the folder, or is gone", (_, fill) =>
  withLeader(function* ({ compare, leader, other, pass, to }) {
    yield* fill(other)
    expect([yield* compare(other), yield* compare(to), yield* compare(other)]).toEqual([["b"], [], ["b"]])
    pass(30_001)
    expect(leader.withOtherFolder()).toEqual([])
  })
)

test.each(["moved", "replaced by a copy"])("a shared folder that is %s during a check is not reported", (what) =>
  withLeader(function* ({ compare, other, to }) {
    const replace = () => what === "moved" || cpSync(other, to, { recursive: true })
    expect(yield* compare(to, () => renameSync(to, other), replace)).toEqual([])
  })
)

test("a node that has moved to another path gets no sample", () =>
  withLeader(function* ({ leader, other }) {
    expect(yield* leader.check({ address: "b", to: other })).toBeUndefined()
  }))

test("an invalid check is refused", () => {
  const results = [null, "lost", { number: 0.5, checksum: "a", version: "" }]
  for (const value of [null, { to: "a" }, ...results.map((result) => ({ address: "b", to: "a", result }))])
    expect(parseFolderCheck(value)).toBeUndefined()
})
