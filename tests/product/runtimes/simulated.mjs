/** An application for `simulate` that uses every kind of timer and of chance. Each test runner writes its hashes into a file. */
import assert from "node:assert/strict"
import { randomUUID, scrypt } from "node:crypto"
import { createReadStream, writeFileSync } from "node:fs"
import files from "node:fs/promises"
import { clearTimeout as clearNamed, setTimeout as setNamed } from "node:timers"
import { setInterval as every, setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises"
import { promisify } from "node:util"
import { brotliCompress, gunzip, gzip } from "node:zlib"
import { collection, queue, unchecked } from "reefkv"
import { simulate } from "reefkv/testing"

const orders = collection("orders", { key: [String], value: unchecked(), index: ["at"] })
const mails = queue("mails", { value: unchecked() })

/** A hash leaves out the values. */
const values = []
// Deno tells nothing about the work of a saved function.
const savedScrypt = globalThis.Deno === undefined ? promisify(scrypt) : async () => {}
const [savedGzip, savedGunzip, savedBrotli] = [gzip, gunzip, brotliCompress].map((work) => promisify(work))

/** No other work runs the event loop here, so the process would hang at a call that the simulation does not see. */
const compress = async () => {
  const text = "many chunks ".repeat(20_000)
  assert.equal(String(await savedGunzip(await savedGzip(text))), text)
  await savedBrotli("text")
  await assert.rejects(savedGunzip("not compressed"), /header/)
}

const shop = async (db, { name }) => {
  const startMs = performance.now()
  clearNamed(setNamed(() => assert.fail("a cleared timer has run"), 1))
  await sleep(Math.random() * 100)
  await nextTurn()
  for await (const _ of every(20)) break
  await new Promise((resolve) => AbortSignal.timeout(5).addEventListener("abort", resolve))
  await new Promise((resolve) => setImmediate(() => setTimeout(() => process.nextTick(resolve), 5)))
  await Promise.all([
    savedScrypt(name, "salt", 8, { N: 16 }),
    savedGzip(name),
    crypto.subtle.digest("SHA-256", new Uint8Array(1))
  ])
  values.push(
    `${performance.now() - startMs} ${randomUUID()} ${crypto.randomUUID()} ${crypto.getRandomValues(new Uint8Array(4))}`
  )
  await db.lock(["shop"], { ttl: "2s", wait: "1m" }, () => db.raw.put(name, "was here"))
  await db.transaction(async (tx) => {
    await tx.in(orders).put([name], { at: new Date() })
    await tx.add(["orders"], 1n)
    await tx.in(mails).send(name)
  })
}

const mailer = async (db, { state }) => {
  db.in(mails).consume(({ value }) => state.add(value), { lease: "2s" })
  await db.in(mails).repeat("tick", "tick", { cron: "*/2 * * * * *" })
}

export const runSimulation = async () => {
  const { seeds } = await simulate({
    seeds: 2,
    options: { timeoutMs: 3_000 },
    state: () => new Set(),
    processes: { ada: shop, bob: shop },
    workers: { mailer },
    check: (_, { state }) => assert.deepEqual([...state].sort(), ["ada", "bob", "tick"])
  })
  assert.equal(seeds.length, 2)
  writeFileSync("hashes.json", JSON.stringify(seeds.map((seed) => ({ ...seed, values }))))
  assert.equal(await sleep(1, "real"), "real")
  await simulate({ seed: 1, faults: false, timeLimit: "1s", processes: { compress } })

  // Some runtimes load a module without a turn of the event loop, and then the run passes.
  const processes = { ada: () => import("./unloaded.mjs") }
  await simulate({ seed: 1, faults: false, timeLimit: "1s", processes }).catch(({ message }) =>
    assert.match(message, /ada (waits for|has started) .* a dynamic import/)
  )

  const streams = { ada: () => void createReadStream("hashes.json") }
  await assert.rejects(simulate({ seed: 1, processes: streams }), { reason: "not-simulated" })
  const forgets = { ada: () => void files.readFile("hashes.json").catch(() => {}) }
  await assert.rejects(simulate({ seed: 1, processes: forgets }), /ada has called readFile of node:fs\/promises/)
}

/** `bun test` and `deno test` fail a test at such a rejection by themselves. */
export const runUnhandledRejection = () =>
  assert.rejects(
    simulate({ faults: false, processes: { ada: () => void Promise.reject(new Error("forgotten")) } }),
    /seed 1: a promise was rejected, and nothing has handled that: Error: forgotten/
  )
