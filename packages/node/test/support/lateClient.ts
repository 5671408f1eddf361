/**
 * Clients whose event loop is blocked during the whole stop of their store. Arguments: the scheduler's address, a prefix for keys, a file
 * whose creation ends the block, and the number of turns with writes before the block.
 * Each kind of write has a connection of its own. Prints how the writes have ended.
 */
import { existsSync, writeSync } from "node:fs"
import { setImmediate as nextTurn } from "node:timers/promises"
import { connect, type Kv } from "@reefkv/client"

const [address = "", prefix = "", wakeFile = ""] = process.argv.slice(2)
const swap = async (kv: Kv, key: string) => {
  if (!(await kv.compareAndSwap(key, undefined, "v")).swapped) throw new Error("applied twice")
}
const put = (kv: Kv, key: string) => kv.put(key, "v")
const largePut = (kv: Kv, key: string) => kv.put(key, new Uint8Array(200_000))
const kinds = [
  { name: "put", before: put, write: put },
  { name: "large put", before: put, write: largePut },
  { name: "put on a new stream", before: swap, write: put },
  { name: "swap", before: put, write: swap }
]
const clients = []
for (const kind of kinds) {
  const kv = await connect(address, { timeoutMs: 120_000, connectTimeoutMs: 120_000 })
  await kind.before(kv, `${prefix}/${kind.name}`)
  clients.push({ ...kind, kv })
}
const outcomes: Array<Promise<string>> = []
const writeAll = () => {
  for (const { kv, name, write } of clients) {
    for (let i = 0; i < 3; i++) {
      const written = write(kv, `${prefix}/${outcomes.length}`)
      outcomes.push(
        written.then(
          () => "written",
          (error) => `${name}: ${error.message.split(": ").at(-1).split(";")[0]}`
        )
      )
    }
  }
}
// The answers to these writes wait in the socket, before the end of the stream.
for (let turn = 0; turn < Number(process.argv[5]); turn++) {
  await nextTurn()
  writeAll()
}
writeSync(1, "blocked\n")
while (!existsSync(wakeFile)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20)
for (let turn = 0; turn < 3; turn++) {
  writeAll()
  await nextTurn()
}
console.log(JSON.stringify([...new Set(await Promise.all(outcomes))]))
for (const { kv } of clients) await kv.close()
