/**
 * Queues on which consumers of 0.3 and 0.4 have worked, without keeping the helper rows up to date. The sample needs
 * three releases at once, so this file writes it, and not make.ts:
 *
 *     bun tests/product/releases/oldConsumersSample.ts
 *
 * Release 0.13 sends the messages of "by-0.3" and "by-0.4", and the named release consumes them. The queue "only-0.3"
 * is written by 0.3 alone. Each message's value is also its id, if it has one. The sample has no consumer of 0.5,
 * which keeps the locators, claims and promotions.
 */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { checkoutOf } from "./checkout.ts"

export const oldConsumersArchive = "7633188e/old-consumers"

export const queueOf = (code, name: string) => code.queue(name, { value: code.unchecked() })

/** Long enough that no delay, kept id or schedule of the sample ends before a test advances the clock. */
const century = "36500d"

/** Runs the consumer until it has started `count` jobs. */
const consume = async (jobs, count: number, handle, options) => {
  const all = Promise.withResolvers<void>()
  let started = 0
  const consumer = jobs.consume((job) => {
    if (++started === count) all.resolve()
    return handle(job)
  }, options)
  await all.promise
  await consumer.stop()
}

const fail = () => Promise.reject(new Error("no"))

const work = async (jobs, old) => {
  const send = (id: string, options = {}) => jobs.send(id, { id, ...options })
  await send("resent", { group: "r" })
  await send("discarded")
  await consume(jobs, 2, fail, { attempts: 1 })
  const letters = await Array.fromAsync(old.dead())

  await send("done")
  await send("done in group", { group: "g" })
  await send("kept", { keepId: century })
  await send("kept briefly", { keepId: "1ms" })
  await consume(old, 4, () => {}, {})

  await send("dead", { keepId: century })
  await send("dead in group", { group: "g", priority: 2 })
  await consume(old, 2, fail, { attempts: 1 })

  await send("retried")
  await send("retried with priority", { priority: 5 })
  await send("retried in group", { group: "g" })
  await send("retried after delay", { group: "h", delay: "1ms" })
  await consume(old, 4, fail, { retry: "1h" })

  await jobs.repeat("tick", "tick", { cron: "* * * * * *", overlap: "skip" })
  await consume(old, 1, fail, { retry: "1h" })

  const idOf = (value: string) => letters.find((letter) => letter.value === value).id
  await old.resend(idOf("resent"))
  await old.discard(idOf("discarded"))
  await send("waiting", { group: "w" })
  await send("delayed", { group: "g", delay: century })
}

const workAlone = async (old) => {
  await old.send("dead")
  await consume(old, 1, fail, { attempts: 1 })
  await old.send("retried")
  await consume(old, 1, fail, { retry: "1h" })
  await old.send("waiting")
  await old.send("delayed", { delay: century })
}

if (import.meta.main) {
  const load = async (commit: string) => import(join(await checkoutOf(commit), "packages/reefkv/src/index.ts"))
  const directory = mkdtempSync(join(tmpdir(), "reefkv-old-consumers-"))
  const quiet = { onEvent: () => {} }
  const sender = await load("7633188e")
  const db = await sender.open(directory, quiet)
  for (const [version, commit] of Object.entries({ "0.3": "4f46eaab", "0.4": "8d504068" })) {
    const code = await load(commit)
    await using old = await code.open(directory, quiet)
    await work(db.in(queueOf(sender, `by-${version}`)), old.in(queueOf(code, `by-${version}`)))
    if (version === "0.3") await workAlone(old.in(queueOf(code, "only-0.3")))
  }
  await db.close()
  const files = readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ name, parentPath }) => join(parentPath, name))
    .map((path) => [path.slice(directory.length + 1), readFileSync(path)])
  mkdirSync(join(import.meta.dir, "7633188e"), { recursive: true })
  const archive = new Bun.Archive(Object.fromEntries(files), { compress: "gzip" })
  await Bun.write(join(import.meta.dir, `${oldConsumersArchive}.tar.gz`), await archive.bytes())
  rmSync(directory, { recursive: true })
}
