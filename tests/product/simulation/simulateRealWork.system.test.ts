/** The start of real I/O fails a simulated run, also if the application ignores its result. */
import { expect, setDefaultTimeout, spyOn, test } from "bun:test"
import { execFile } from "node:child_process"
import { lookup } from "node:dns/promises"
import fs, { createReadStream, readFileSync, stat } from "node:fs"
import { readFile } from "node:fs/promises"
import { promisify } from "node:util"
import { Worker as Thread } from "node:worker_threads"
import { gunzipSync, gzip, gzipSync } from "node:zlib"
import { simulate } from "reefkv/testing"

setDefaultTimeout(120_000)

const { path } = import.meta
const file = Bun.file(path)
const savedExecFile = promisify(execFile)
const ignore = () => {}
const functions = () => [readFile, stat, fs.stat, execFile, gzip, Thread, Worker, file.text, crypto.subtle.digest]
const before = functions()

const resultOf = (ada) =>
  simulate({ seed: 1, faults: false, timeLimit: "3s", processes: { ada } }).then(
    () => "passed",
    (error) => `${error.reason}: ${error.message}`
  )

test.each([
  ["readFile of node:fs/promises", () => readFile(path)],
  ["stat of node:fs", () => stat(path, ignore)],
  ["createReadStream of node:fs", () => createReadStream(path)],
  ["execFile of node:child_process", () => execFile(process.execPath, ["--version"])],
  ["spawn of node:child_process", () => savedExecFile(process.execPath, ["--version"])],
  ["lookup of node:dns/promises", () => lookup("localhost")],
  ["Worker of node:worker_threads", () => new Thread("", { eval: true })],
  ["text of Bun.file", () => file.text()],
  ["Bun.$", () => Bun.$`true`]
])("%s is refused, although nothing waits for it", async (name, start) => {
  const result = await resultOf(() => void Promise.try(start).catch(ignore))
  expect(result).toStartWith(`not-simulated: seed 1: ada has called ${name}. `)
  for (const [at, now] of functions().entries()) expect(now).toBe(before[at])
})

test("a read behind the application's timeout is no failure of the application", async () => {
  const timeout = () => new Promise((_, reject) => setTimeout(reject, 100, new Error("too slow")))
  expect(await resultOf(() => Promise.race([readFile(path), timeout()]))).toStartWith("not-simulated")
})

test("synchronous work, Blobs in memory, output and mocks are allowed", async () => {
  const mocked = spyOn(fs, "stat").mockImplementation((_, callback) => callback(null, "mocked"))
  const result = await resultOf(async () => {
    expect(`${gunzipSync(gzipSync(readFileSync(path)))}`).toContain("this very text")
    expect(await new Blob(["blob"]).text()).toBe("blob")
    expect(await new File(["file"], "name").text()).toBe("file")
    expect(await promisify(fs.stat)(path)).toBe("mocked")
    process.stdout.write("")
  }).finally(() => mocked.mockRestore())
  expect(result).toBe("passed")
})
