/**
 * `bun writer.ts CHECKOUT DIRECTORY NAME OPTIONS`: a program that writes until SIGTERM, with the library of a checkout.
 * It prints `wrote ID` or `failed REASON` for each transaction, and `event TYPE` for each event.
 */
import { join } from "node:path"

export const writerDefinitions = ({ collection, queue, unchecked }) => ({
  orders: collection("orders", { key: [String], value: unchecked(), unique: ["receipt"] }),
  mails: queue("mails", { value: unchecked() })
})

if (import.meta.main) {
  const [checkout, directory, name, options] = process.argv.slice(2)
  const reefkv = await import(join(checkout, "packages/reefkv/src/index.ts"))
  const { mails, orders } = writerDefinitions(reefkv)
  let isStopping = false
  process.on("SIGTERM", () => {
    isStopping = true
  })
  const onEvent = ({ type }) => console.log(`event ${type}`)
  await using db = await reefkv.open(directory, { timeoutMs: 120_000, onEvent, ...JSON.parse(options) })
  console.log("opened")
  for (let count = 0; !isStopping; await Bun.sleep(20)) {
    const id = `${name}/${count++}`
    const writing = db.transaction(async (tx) => {
      await tx.in(orders).insert(id, { receipt: id })
      await tx.in(mails).send(id, { group: name })
      await tx.add(["orders"], 1n)
    })
    console.log(
      await writing.then(
        () => `wrote ${id}`,
        (error) => `failed ${error.reason ?? error}`
      )
    )
  }
}
