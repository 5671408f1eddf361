/** Queues, counters, locks and expiry. No lease and no long TTL can end during a case, however slow the machine is. */
import { awaitCondition } from "@reefkv/node/testing"
import { collection, queue, unchecked } from "../../salvage/product.ts"
import {
  changesOf,
  type Features,
  newEntries,
  numbers,
  PlannedFailure,
  rewrite,
  type Side,
  textsOf
} from "../Feature.ts"
import { same, textOf } from "../Model.ts"

const hourMs = 3_600_000

/** The consumer's only job sends the others, so they all arrive between two of its reads. */
const sendFromJob = async ({ db, name, size }: Pick<Side, "db" | "name" | "size">): Promise<void> => {
  const definition = queue(`${name}-children`, { value: unchecked<number>() })
  const children = numbers(size.count, 1)
  const done: Array<number> = []
  const all = Promise.withResolvers<void>()
  await db.in(definition).send(0)
  const consumer = db.in(definition).consume(
    async ({ value }) => {
      // A priority gives a message a locator, by which the next read finds it.
      if (value === 0)
        await db.transaction((tx) => Promise.all(children.map((id) => tx.in(definition).send(id, { priority: 1 }))))
      else if (done.push(value) === children.length) all.resolve()
    },
    { concurrency: 1, lease: "1h" }
  )
  await all.promise
  await consumer.stop()
  same("jobs that a job has sent", done, children)
}

export const coordination: Features = {
  jobs: {
    hasOwnData: true,
    run: async ({ db, name, size, together }) => {
      const definition = queue(name, { value: unchecked<{ id: number; text: string }>() })
      const jobs = db.in(definition)
      await together(async (round) => {
        const sent = numbers(size.count, round * size.count).map((id) => ({ id, text: textOf(id, size.bytes) }))
        await db.transaction((tx) => Promise.all(sent.map((message) => tx.in(definition).send(message))))
        const done: typeof sent = []
        const all = Promise.withResolvers<void>()
        let hasFailed = false
        const consumer = jobs.consume(
          async (job) => {
            if (!hasFailed) {
              hasFailed = true
              throw new PlannedFailure("the first attempt fails")
            }
            if (job.value.id === sent[0]!.id) await db.transaction((tx) => job.done(tx))
            if (done.push(job.value) === sent.length) all.resolve()
          },
          { concurrency: 32, lease: "1h", retry: "1ms" }
        )
        await all.promise
        await consumer.stop()
        same(
          "each job ran once",
          done.sort((a, b) => a.id - b.id),
          sent
        )
        if (round === 0) await sendFromJob({ db, name, size })
        return done.map(({ text }) => text)
      })
      same("counts", await jobs.counts(), { waiting: 0, delayed: 0, running: 0, dead: 0 })
    }
  },

  backlogs: {
    hasOwnData: true,
    run: async ({ db, name, size, together }) => {
      const definition = queue(name, { value: unchecked<string>() })
      const backlog = db.in(definition)
      await together(async () => {
        const sent = numbers(size.count).map((i) => textOf(i, size.bytes))
        await db.transaction(async (tx) => {
          await Promise.all(sent.map((text) => tx.in(definition).send(text, { group: "tenant", priority: 1 })))
          await Promise.all(sent.map((_, i) => tx.in(definition).send("later", { id: `later-${i}`, delay: "1h" })))
        })
        same("counts", await backlog.counts(), { waiting: size.count, delayed: size.count, running: 0, dead: 0 })
        const waiting = await Array.fromAsync(backlog.waiting(), ({ value }) => value)
        same("waiting", waiting.toSorted(), sent.toSorted())
        same("cancel", await backlog.cancel("later-0"), true)
        same("purge", await backlog.purge(), size.count)
        same("purge of delayed messages", await backlog.purge({ state: "delayed" }), size.count - 1)
        return waiting
      })
    }
  },

  counters: {
    hasOwnData: true,
    run: async ({ db, name, size, together }) => {
      await together(async (round) => {
        const totals = await Promise.all(numbers(size.count).map(() => db.add([name], 1n)))
        same("totals in the order of the calls", totals, numbers(size.count, round * size.count + 1).map(BigInt))
        same("total", await db.total([name]), totals.at(-1))
        return totals.map(String)
      })
    }
  },

  locks: {
    run: async (side) => {
      const tokens: Array<bigint> = []
      await side.together(async () => {
        // The model refuses two writes of a lane at once, so it notices if both calls hold the lock.
        const hold = () =>
          side.db.lock([side.name], { ttl: "1h", wait: "1h" }, ({ token }) => {
            same(
              "the fencing token grows",
              tokens.every((earlier) => earlier < token),
              true
            )
            tokens.push(token)
            return rewrite(side)
          })
        const [entries] = await Promise.all([hold(), hold()])
        return textsOf(entries)
      })
    }
  },

  expiry: {
    run: async (side) => {
      const { db, lane, name, table } = side
      const brief = db.in(collection(name, { key: [Number], value: unchecked<{ tag: string }>(), index: ["tag"] }))
      await side.together(async () => {
        const entries = newEntries(side)
        await lane.write(changesOf(entries), () => table.putMany(entries, { ttl: "1h" }))
        const leftMs = await table.expiresIn([lane.name, 0])
        same(`${leftMs} ms are left of an hour`, leftMs !== undefined && leftMs > 0 && leftMs <= hourMs, true)
        await brief.putMany(
          entries.map(([[, id]]) => [id, { tag: "brief" }]),
          { ttl: "1ms" }
        )
        await brief.put(-1, { tag: "brief" })
        const last = entries.length - 1
        await awaitCondition("the row expires", async () => (await brief.get(last)) === undefined || undefined)
        same("search among expired rows", await brief.by("tag", "brief").keys(), [[-1]])
        same("count among expired rows", await brief.count(), 1)
        return textsOf(entries)
      })
    }
  }
}
