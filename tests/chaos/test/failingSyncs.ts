/** strace fails the syncs that SQLite and RocksDB make themselves when their files close. */
import { expect } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { awaitCondition } from "@reefkv/node/testing"

const reefkv = join(import.meta.dir, "../../../packages/reefkv/src/cli/reefkv.ts")

/** A running store syncs each SQLite file once, when it writes this row to it. That sync must succeed, and precede the stop. */
export const openMark = "journal_record"
const isSqlite = (path: string): boolean => path.endsWith(".db")

/** With -D the child is the program itself, so it receives the signals. */
export const start = (failing: ReadonlyArray<string>, args: ReadonlyArray<string>) => {
  const inject = `--inject=fsync,fdatasync:error=EIO:when=${failing.some(isSqlite) ? 2 : 1}+`
  const strace = `strace -D -f --seccomp-bpf -qq -o /dev/null --trace=fsync,fdatasync ${inject}`
  const command = [...strace.split(" "), ...failing.flatMap((path) => ["-P", path]), process.execPath, ...args]
  return Bun.spawn(command, { cwd: import.meta.dir, stderr: "pipe" })
}

export const expectFailedStop = async (
  failing: ReadonlyArray<string>,
  args: ReadonlyArray<string>,
  serves: RegExp,
  error: RegExp
) => {
  await using child = start(failing, [reefkv, ...args])
  let output = ""
  const reading = [child.stdout, child.stderr].map(async (stream) => {
    for await (const chunk of stream) output += Buffer.from(chunk)
  })
  await awaitCondition("the start", () => expect(output).toMatch(serves) ?? true, 120_000)
  for (const path of failing.filter(isSqlite))
    await awaitCondition("the mark of the open store", () => readFileSync(path).includes(openMark) || undefined)
  child.kill("SIGTERM")
  await Promise.all(reading)
  expect(output).toMatch(error)
  expect(await child.exited).toBe(1)
}
