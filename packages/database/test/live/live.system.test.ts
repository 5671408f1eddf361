/** Live queries in real processes: how long they keep a process alive, and a takeover of a shared directory. */
import { expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { collection, open, unchecked } from "../../../reefkv/src/index.ts"

const timeoutMs = 120_000
const rows = collection("rows", { key: [Number], value: unchecked() })

const spawn = (program: string) => {
  const head = `
    import { collection, open, unchecked } from ${JSON.stringify(join(import.meta.dir, "../../../reefkv/src/index.ts"))}
    const rows = collection("rows", { key: [Number], value: unchecked() })`
  return Bun.spawn([process.execPath, "-e", `${head}\n${program}`], { stdout: "pipe", stderr: "inherit" })
}

test(
  "a live query keeps the process alive while its reader waits, and not longer",
  async () => {
    // Only a timer that does not keep the process alive ends the wait. The program neither ends the loop nor closes.
    const child = spawn(`
      const db = await open()
      await db.in(rows).put([1], 0, { ttl: "1h" })
      const counts = db.live((q) => q.in(rows).count())[Symbol.asyncIterator]()
      console.log((await counts.next()).value)
      setTimeout(() => db.in(rows).put([2], 0), 300).unref()
      counts.next().then(({ value }) => console.log(value))`)
    expect([await new Response(child.stdout).text(), await child.exited]).toEqual(["1\n2\n", 0])
  },
  timeoutMs
)

test(
  "the live query of a guest continues when the owner of the directory is killed",
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "reefkv-live-"))
    const owner = spawn(`
      const db = await open(${JSON.stringify(directory)})
      console.log("open")
      for await (const asked of db.live((q) => q.in(rows).get(0))) if (asked) await db.in(rows).put([1], "owner")`)
    try {
      await owner.stdout.getReader().read()
      await using db = await open(directory)
      const values = db.live((q) => q.in(rows).get(1))[Symbol.asyncIterator]()
      expect((await values.next()).value).toBeUndefined()
      await db.in(rows).put([0], true)
      expect((await values.next()).value).toBe("owner")
      const next = values.next()
      owner.kill("SIGKILL")
      await owner.exited
      await db.in(rows).put([1], "guest")
      expect((await next).value).toBe("guest")
    } finally {
      owner.kill("SIGKILL")
      rmSync(directory, { recursive: true })
    }
  },
  timeoutMs
)
