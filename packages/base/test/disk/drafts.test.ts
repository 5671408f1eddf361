/** `publish` on a file system without hard links. */
import { afterEach, beforeEach, expect, mock, spyOn, test } from "bun:test"
import * as fs from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { draftIn, publish } from "../../src/disk/drafts.ts"

let folder: string
beforeEach(() => {
  folder = fs.mkdtempSync(join(tmpdir(), "reefkv-drafts-"))
  spyOn(fs, "linkSync").mockImplementation(() => {
    throw Object.assign(new Error("no hard links"), { code: "EPERM" })
  })
})
afterEach(() => {
  mock.restore()
  fs.rmSync(folder, { recursive: true })
})

const draftOf = (text: string): string => {
  const draft = draftIn(folder)
  fs.writeFileSync(draft, text)
  return draft
}
/** Returns the result, or the code of the error. */
const attempt = (name: string, text: string) => {
  try {
    return publish(draftOf(text), join(folder, name))
  } catch (error) {
    return error.code
  }
}
const ageLock = (name: string): void => {
  const lock = join(folder, `.${name}.lock`)
  if (fs.existsSync(lock)) fs.utimesSync(lock, 0, 0)
}

test("the first draft gets the name, and nothing else stays", () => {
  expect([attempt("a", "first"), attempt("a", "second")]).toEqual([true, false])
  expect([fs.readdirSync(folder), fs.readFileSync(join(folder, "a"), "utf8")]).toEqual([["a"], "first"])
})

test.each([true, false])("a process that stands still before any call replaces no file (stale lock: %p)", (isStale) => {
  let beforeCall = () => {}
  for (const call of ["lstatSync", "mkdirSync", "readdirSync", "renameSync", "rmdirSync", "rmSync"]) {
    const real = fs[call]
    spyOn(fs, call).mockImplementation((...given) => {
      beforeCall()
      return real(...given)
    })
  }
  const winners = new Set<string>()
  for (let step = 0, hasPaused = true; hasPaused; step++) {
    const name = `file${step}`
    const results = { frozen: undefined, other: undefined }
    if (isStale) fs.mkdirSync(join(folder, `.${name}.lock`))
    ageLock(name)
    let left = step
    beforeCall = () => {
      if (left-- !== 0) return
      ageLock(name)
      results.other = attempt(name, "other")
    }
    results.frozen = attempt(name, "frozen")
    beforeCall = () => {}
    hasPaused = left < 0
    const winner = fs.readFileSync(join(folder, name), "utf8")
    expect(Object.keys(results).filter((who) => results[who] === true)).toEqual([winner])
    winners.add(winner)
  }
  expect(winners.size).toBe(2)
})

test("the lock of another process is respected until it is old", () => {
  fs.mkdirSync(join(folder, ".a.lock"))
  expect(attempt("a", "early")).toBe("EEXIST")
  ageLock("a")
  expect(attempt("a", "late")).toBe(true)
})
