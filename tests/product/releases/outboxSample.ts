/**
 * An outbox with ordered groups, in a durable archive and in a directory of a custom engine. The rules of sample.ts hold here too,
 * also for the file of the engine. The first release that can write it is 384ad4f6.
 */
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { hex } from "./sample.ts"

export const outboxDefinitions = ({ collection, queue, unchecked }) => ({
  orders: collection("orders", { key: [Number], value: unchecked(), unique: ["code"] }),
  outbox: queue("outbox", { value: unchecked() })
})

/** Long enough that no message becomes due before a test advances the clock. */
export const retryDays = 20_000
export const delayDays = 30_000

export const orderCodes = ["a1", "a2", "a3", "b1", "b2"]

/** A map of hexadecimal strings, which sort like their bytes. Each sync saves it as JSON. */
export const jsonEngine = ({ defineEngine }) =>
  defineEngine({
    kind: "json",
    durable: true,
    open: ({ directory }) => {
      const file = join(directory, "data.json")
      const data = new Map<string, string>(existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : [])
      const bytes = (text: string | undefined) => (text === undefined ? undefined : Buffer.from(text, "hex"))
      const keysIn = (map: typeof data, range) => {
        const [start, end] = [hex(range.start), hex(range.end)]
        return [...map.keys()].filter((key) => start <= key && key < end).sort()
      }
      const readerOf = (map: typeof data) => ({
        get: (key) => bytes(map.get(hex(key))),
        scan: (range) => {
          const entries = keysIn(map, range).map((key) => [bytes(key), bytes(map.get(key))])
          return range.reverse ? entries.reverse() : entries
        }
      })
      return {
        ...readerOf(data),
        snapshot: () => readerOf(new Map(data)),
        write: (changes) => {
          for (const change of changes) {
            if (change.type === "put") data.set(hex(change.key), hex(change.value))
            else for (const key of change.type === "delete" ? [hex(change.key)] : keysIn(data, change)) data.delete(key)
          }
        },
        sync: () => {
          writeFileSync(`${file}.new`, JSON.stringify([...data]))
          renameSync(`${file}.new`, file)
        },
        close: () => {}
      }
    }
  })

/** Afterwards the failed message a1 holds a2 and a3 back, b1 and b2 are waiting, and b0 is delayed. */
const writeOutbox = async (db, reefkv): Promise<void> => {
  const { orders, outbox } = outboxDefinitions(reefkv)
  const jobs = db.in(outbox)
  const order = (code: string) =>
    db.transaction(async (tx) => {
      await tx.in(orders).put([orderCodes.indexOf(code)], { code })
      await tx.in(outbox).send(code, { group: code[0] })
    })
  for (const code of ["a1", "a2"]) await order(code)
  const failed = Promise.withResolvers<void>()
  const consumer = jobs.consume(
    () => {
      failed.resolve()
      throw new Error("the broker is down")
    },
    { keepOrder: true, retry: `${retryDays}d` }
  )
  await failed.promise
  await consumer.stop()
  await jobs.send("b0", { group: "b", delay: `${delayDays}d` })
  for (const code of ["a3", "b1", "b2"]) await order(code)
}

/** Fills the folders `custom`, `durable` and `archive`. The caller kills the process, so neither database is closed. */
export const writeOutboxes = async (reefkv, engines, directory: string): Promise<void> => {
  await writeOutbox(await reefkv.open(join(directory, "custom"), { engine: jsonEngine(engines) }), reefkv)
  const backup = { to: join(directory, "archive"), durable: true }
  await writeOutbox(await reefkv.open(join(directory, "durable"), { backup }), reefkv)
}
