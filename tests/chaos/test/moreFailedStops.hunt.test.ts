/** As failedStop.system.test.ts, for the other ways to run a store. It starts several servers, so it belongs to `hunt`. */
import { expect } from "bun:test"
import { join } from "node:path"
import { freeAddresses, makeWorkplace } from "@reefkv/node/testing"
import { expectFailedStop, openMark, start } from "./failingSyncs.ts"
import { tracedTest } from "./tracedTest.ts"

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

tracedTest("close() of a node in a program rejects if a sync fails", async () => {
  await using place = makeWorkplace()
  const [host] = freeAddresses(1)
  const file = join(place.directory, "store/data.db")
  const program = `import { open } from "reefkv"
    const db = await open(${JSON.stringify({ directory: place.directory, cluster: { host, peers: host } })})
    while (!(await Bun.file(${JSON.stringify(file)}).text()).includes("${openMark}")) await Bun.sleep(50)
    await db.close().catch(({ reason, message }) => console.log(reason, message))`
  await using child = start([file], ["--eval", program])
  expect(await child.stdout.text()).toMatch(/^refused the node .*data.db.*FSYNC.*\n$/)
})
