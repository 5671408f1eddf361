/**
 * What 0.13 has stored through definitions that later releases refuse, and what its consumers have left of the followers
 * that 0.14 has sent. The sample needs both releases at once, so this file writes it, and not make.ts:
 *
 *     bun tests/product/releases/besideSample.ts
 */
import { mkdtempDisposableSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { checkoutOf } from "./checkout.ts"

export const besideArchive = "7633188e/left-beside"
export const foldedFields = ["tenant", "email"]
export const ada = { tenant: "A", email: "Ada@x.org" }
export const lanes = { plain: {}, grouped: { group: "g" } }

export const usersOf = ({ collection, unchecked }, folding: object) =>
  collection("users", { key: [Number], value: unchecked(), unique: [{ on: foldedFields, ...folding }] })

export const queueOf = ({ queue, unchecked }, name: string) => queue(name, { value: unchecked() })

/** The old consumer runs "first", and ends it by `end`. Meanwhile the newer program sends "second" with the same id. */
const sendDuring = async (old, newer, lane: object, end: (job) => unknown): Promise<void> => {
  const [running, gate] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  await old.send("first", { id: "x", ...lane })
  const handle = (job) => {
    running.resolve()
    return gate.promise.then(() => end(job))
  }
  const consumer = old.consume(handle, { attempts: 1, lease: "10m" })
  await running.promise
  await newer.send("second", { id: "x", ...lane })
  const stopping = consumer.stop()
  gate.resolve()
  await stopping
}

if (import.meta.main) {
  const load = async (commit: string, file = "index.ts") =>
    import(join(await checkoutOf(commit), "packages/reefkv/src", file))
  const [older, newer] = [await load("7633188e"), await load("d6b86d60")]
  using folder = mkdtempDisposableSync(join(tmpdir(), "reefkv-beside-"))
  const directory = join(folder.path, "store")
  const mount = (await load("7633188e", "unstorage.ts")).default({ directory })
  await mount.setItem("order", "paid")
  await mount.dispose()
  {
    await using db = await newer.open(directory, { onEvent: () => {} })
    await using old = await older.open(directory, { onEvent: () => {} })
    await old.in(usersOf(older, { ignoreCase: true })).put([1], ada)
    const ends = {
      returns: () => {},
      fails: () => Promise.reject(new Error("no")),
      again: (job) => old.transaction((tx) => job.done(tx).then(() => job.again("next", { delay: "36500d" }, tx)))
    }
    for (const [laneName, lane] of Object.entries(lanes)) {
      for (const [endName, end] of Object.entries(ends)) {
        const name = `${laneName}-${endName}`
        await sendDuring(old.in(queueOf(older, name)), db.in(queueOf(newer, name)), lane, end)
      }
    }
  }
  await Bun.$`tar czf ${join(import.meta.dir, `${besideArchive}.tar.gz`)} --owner=0 --group=0 -C ${folder.path} .`
}
