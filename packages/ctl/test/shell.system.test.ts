/** The tool as a process in a shell script: pipes, signals and exit codes. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { existsSync } from "node:fs"
import { join } from "node:path"
import { awaitCondition, commandOf } from "@reefkv/node/testing"
import { Effect, Exit, Scope } from "effect"
import { startClusterIn } from "./support/cluster.ts"
import { runAt } from "./support/runCtl.ts"

const timeoutMs = 120_000
const main = join(import.meta.dir, "../../../apps/ctl/src/main.ts")
const scope = Scope.makeUnsafe()
let pd = ""

beforeAll(async () => {
  pd = (await startClusterIn(scope)).address
  await runAt(pd, "put", "a", "1")
}, timeoutMs)
afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))

/** The script can call `ctl`. */
const shell = async (script: string) => {
  const define = `ctl() { "${commandOf(main).join('" "')}" --pd ${pd} "$@"; }`
  const child = Bun.spawn(["bash", "-c", `set -o pipefail; ${define}; ${script}`], { stderr: "pipe" })
  const [stdout, stderr, exitCode] = await Promise.all([child.stdout.text(), child.stderr.text(), child.exited])
  return { stdout, stderr, exitCode }
}

test(
  "a command that a signal stops does not exit with 0",
  async () => {
    const asked = Promise.withResolvers<void>()
    using silent = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data: () => asked.resolve() } })
    const child: Bun.Subprocess = Bun.spawn([...commandOf(main), "--pd", `127.0.0.1:${silent.port}`, "export"])
    await asked.promise
    child.kill("SIGTERM")
    expect(await child.exited).toBe(143)
  },
  timeoutMs
)

test.skipIf(!existsSync("/dev/full")).each(["export", "scan", "stores"])(
  "%s fails if the disk for its output is full",
  async (command) => {
    expect(await shell(`ctl ${command} > /dev/full`)).toMatchObject({
      exitCode: 1,
      stderr: expect.stringMatching(/^error: the output is not complete: .*ENOSPC.*\n$/)
    })
  },
  timeoutMs
)

test(
  "export ends without a message when its pipe is closed",
  async () => {
    // The first loop ends when the pipe has no reader any more.
    const closed = "(while echo; do :; done) 2> /dev/null"
    expect(await shell(`{ ${closed}; ctl export; } | true`)).toEqual({ stdout: "", stderr: "", exitCode: 141 })
  },
  timeoutMs
)

test(
  "import reads from a pipe",
  async () => {
    const stored = { stdout: "1 key stored\n", stderr: "", exitCode: 0 }
    expect(await shell(`echo '{"key":"b","value":"2"}' | ctl import /dev/stdin`)).toEqual(stored)
    expect(await shell(`ctl import <(echo '{"key":"c","value":"3"}')`)).toEqual(stored)
    expect(await runAt(pd, "scan", "--start", "b")).toEqual(["b\t2", "c\t3"])
  },
  timeoutMs
)

test(
  "on a terminal the prompt escapes a value, and ends well after a Ctrl-D during a command",
  async () => {
    await runAt(pd, "put", "0", "1\r2")
    let shown = ""
    const child = Bun.spawn([...commandOf(main), "--pd", pd, "prompt"], {
      terminal: {
        data: (terminal, bytes) => {
          const wasReady = shown.includes("reefkv>")
          shown += Buffer.from(bytes).toString()
          if (!wasReady && shown.includes("reefkv>")) terminal.write("get 0\r\u0004")
        }
      }
    })
    expect(await child.exited).toBe(0)
    await awaitCondition("the escaped value", () => (shown.includes("1\\r2") ? true : undefined))
    child.terminal?.close()
  },
  timeoutMs
)
