/** Databases with a plain backup whose first log object or first base is slow (decision 42). */
import { expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { open } from "../../../../packages/reefkv/src/index.ts"
import { pause, useVirtualTime } from "../../virtualTime.ts"
import { orders, ordersIn } from "./kinds.ts"
import { SharedArchive } from "./SharedArchive.ts"

const timeoutMs = 60_000
const hourMs = 3_600_000

useVirtualTime()

const makeMachines = () => {
  const archive = new SharedArchive()
  const folder = mkdtempSync(join(tmpdir(), "reefkv-slow-"))
  /** Each upload whose name begins with `slow` takes `ms`. */
  const start = (machine: string, { ms = 0, slow = "log/", ...backup } = {}) => {
    const connection = archive.connect(machine)
    connection.uploadMs = (name) => (name.startsWith(slow) ? ms : 0)
    return open(join(folder, machine), { backup: { to: connection.archive.name, ...backup }, onEvent() {} })
  }
  const dispose = () => {
    archive[Symbol.dispose]()
    rmSync(folder, { recursive: true })
  }
  return { start, [Symbol.dispose]: dispose }
}

const errorOf = (call: Promise<{ close(): Promise<void> }>) =>
  call.then(
    (db) => Promise.allSettled([db.close()]).then(() => "it serves"),
    (error) => error
  )

test(
  "of two new databases whose first uploads are slow, only one serves",
  async () => {
    using machines = makeMachines()
    const ends = await Promise.all([
      errorOf(machines.start("a", { ms: 4_000 })),
      errorOf(machines.start("b", { ms: 5_000 }))
    ])
    expect(ends).toMatchObject(["it serves", { code: "behind-archive" }])
  },
  timeoutMs
)

test(
  "a second open of a new directory also waits for the first upload",
  async () => {
    using machines = makeMachines()
    const owner = errorOf(machines.start("a", { ms: 12_000 }))
    await pause(1_000)
    const guest = errorOf(machines.start("a", { ms: 12_000 }))
    await pause(8_000)
    await using _winner = await machines.start("b")
    expect(await Promise.all([owner, guest])).toMatchObject([{ code: "behind-archive" }, { code: "behind-archive" }])
  },
  timeoutMs
)

test(
  "a new database does not open while its first upload gets no answer, also at its second start",
  async () => {
    using machines = makeMachines()
    const late = { reason: "unavailable", message: expect.stringContaining("first upload") }
    expect(await errorOf(machines.start("a", { ms: hourMs }))).toMatchObject(late)
    expect(await errorOf(machines.start("a", { ms: hourMs }))).toMatchObject(late)
    await using db = await machines.start("a")
    await db.flushBackup()
  },
  timeoutMs
)

test.each(["a", "b"])(
  "after a database has closed before its first base, the machine %s can use the archive",
  async (next) => {
    using machines = makeMachines()
    const first = await machines.start("a", { ms: hourMs, slow: "base/" })
    await first.in(orders).put(["1"], "1")
    await pause(20_000)
    expect(await errorOf(machines.start("b", { restoreIfEmpty: true }))).toMatchObject({ code: "archive-in-use" })
    expect(await first.close().catch(({ message }) => message)).toContain("may lack acknowledged writes")
    await using db = await machines.start(next, { restoreIfEmpty: next === "b" })
    await db.in(orders).put(["2"], "2")
    await db.flushBackup()
    expect(await ordersIn(db)).toEqual(next === "a" ? ["1", "2"] : ["2"])
  },
  timeoutMs
)
