/** Makes sample directories, and compares the salvage of a damaged copy with what was written. */
import { deepStrictEqual } from "node:assert"
import { cpSync } from "node:fs"
import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import { packKey } from "@reefkv/database"
import { directoryBytes } from "@reefkv/node/testing"
import { fromHex, keyInRange } from "@reefkv/wire"
import { inCheckout, open } from "./product.ts"
import { type Report, scratch } from "./support.ts"
import { type Model, modelOf, orders, read } from "./workload.ts"

const { salvage }: typeof import("./support.ts") = await import(inCheckout("../tests/product/salvage/support.ts"))

export interface Sample {
  readonly directory: string
  readonly model: Model
}

/** `killed` has its last round only in the journals. `earlier` is the directory `closed` as it was before that round. */
export const makeSamples = async (root: string, count: number, engine: "sqlite" | "rocksdb" = "sqlite", seed = 0) => {
  const args = [join(import.meta.dir, "writeSample.ts"), root, engine, String(count), String(seed)]
  const writer = Bun.spawn([process.execPath, ...args], { env: process.env, stderr: "pipe" })
  const [said, code] = await Promise.all([writer.stderr.text(), writer.exited])
  if (code !== 0) throw new Error(`writing the sample failed with exit code ${code}: ${said}`)
  const model = modelOf({ count, seed })
  const sample = (name: string): Sample => ({ directory: join(root, name), model })
  return { closed: sample("closed"), killed: sample("killed"), earlier: join(root, "earlier") }
}

const isListed = ({ losses }: Report, key: number | string): boolean => {
  const [kind, bytes] = typeof key === "number" ? ["txn", packKey(["orders", 0n, key])] : ["raw", Buffer.from(key)]
  return losses.some((loss) => loss.kind === kind && keyInRange(bytes, fromHex(loss.start), fromHex(loss.end)))
}

/** Salvages `source`, and compares the copy with the model. It throws if the source changes. */
export const compareSalvage = async (source: string, target: string, model: Model) => {
  const before = directoryBytes(source)
  const report = await salvage(source, target)
  deepStrictEqual(directoryBytes(source), before)
  await using db = await open(target, { onEvent() {} })
  const keys = [...model.keys()]
  const values = await Promise.all(keys.map((key) => read(db, key)))
  const differing = keys.filter((key, i) => !isDeepStrictEqual(values[i], model.get(key)))
  await db.indexed(orders)
  return {
    report,
    differing,
    silent: differing.filter((key) => !isListed(report, key)),
    indexFault: (await db.checkIndexes(orders)).examples[0]
  }
}

/** Salvages a damaged copy of the sample. It also throws if an index differs from the rows. */
export const salvageAfter = async ({ directory, model }: Sample, damage: (directory: string) => void) => {
  using files = scratch()
  cpSync(directory, files.source, { recursive: true })
  damage(files.source)
  const { indexFault, ...result } = await compareSalvage(files.source, files.target, model)
  deepStrictEqual(indexFault, undefined)
  return result
}
