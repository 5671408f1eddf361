/** strace fails the syncs that SQLite and RocksDB make themselves when their files close. */
import { expect } from "bun:test"
import { join } from "node:path"
import { awaitCondition, freeAddresses, makeWorkplace } from "@reefkv/process/testing"
import { tracedTest } from "./tracedTest.ts"

const reefkv = join(import.meta.dir, "../../packages/reefkv/src/cli/reefkv.ts")

/** With -D the child is the program itself, so it receives the signals. */
const start = (failing: ReadonlyArray<string>, args: ReadonlyArray<string>) => {
  const strace =
    "strace -D -f --seccomp-bpf -qq -o /dev/null --trace=fsync,fdatasync --inject=fsync,fdatasync:error=EIO"
  const command = [...strace.split(" "), ...failing.flatMap((path) => ["-P", path]), process.execPath, ...args]
  return Bun.spawn(command, { cwd: import.meta.dir, stderr: "pipe" })
}

const expectFailedStop = async (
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
  child.kill("SIGTERM")
  await Promise.all(reading)
  expect(output).toMatch(error)
  expect(await child.exited).toBe(1)
}

tracedTest("a store on RocksDB exits with 1 if a sync of its stop fails", async () => {
  await using place = makeWorkplace()
  const [pd, addr, status] = freeAddresses(3)
  place.start("scheduler", ["--server.addr", pd, "--storage.data-dir", join(place.directory, "scheduler")])
  const data = join(place.directory, "store")
  const tables = Array.from({ length: 30 }, (_, n) => join(data, "data", `${String(n).padStart(6, "0")}.sst`))
  const flags = `--pd.endpoints ${pd} --server.addr ${addr} --server.status-addr ${status} --storage.engine rocksdb`
  await expectFailedStop(
    tables,
    ["store", "--storage.data-dir", data, ...flags.split(" ")],
    /listen/,
    /^error: .*sync/m
  )
})

tracedTest("a node exits with 1 if a sync fails at the stop of its second store", async () => {
  await using place = makeWorkplace()
  const args = ["node", "--data", place.directory, "--host", ...freeAddresses(1), "--stores", "2"]
  await expectFailedStop([join(place.directory, "store-2/raft.db")], args, /^node .*listening/m, /^error: .*closing raft.db.*FSYNC/m)
})

tracedTest("close() of a node in a program rejects if a sync fails", async () => {
  await using place = makeWorkplace()
  const [host] = freeAddresses(1)
  const program = `import { open } from "reefkv"
    const db = await open(${JSON.stringify({ directory: place.directory, cluster: { host, peers: host } })})
    await db.close().catch(({ reason, message }) => console.log(reason, message))`
  await using child = start([join(place.directory, "store/data.db")], ["--eval", program])
  expect(await child.stdout.text()).toMatch(/^refused the node .*closing data.db.*FSYNC.*\n$/)
})
