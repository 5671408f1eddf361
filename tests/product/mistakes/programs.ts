/**
 * Eight typical mistakes of applications, each written in three ways. A program is a function of `isMended` that returns the options
 * of `simulate`. None of them sets a fault, or waits in order to help the simulator.
 */
import { expect } from "bun:test"
import { collection, KvError, queue, unchecked } from "../../../packages/reefkv/src/index.ts"

const doctors = collection("doctors", { key: [String], value: unchecked<{ isOnCall: boolean }>() })
const seats = collection("seats", { key: [String], value: unchecked<true>() })
const accounts = collection("accounts", { key: [String], value: unchecked<number>() })
const receipts = collection("receipts", { key: [String], value: unchecked<true>() })
const orders = collection("orders", { key: [String], value: unchecked<{ customer: string }>() })
const texts = collection("texts", { key: [String], value: unchecked<string>() })
const times = collection("times", { key: [String], value: unchecked<{ by: string; at: number }>() })
const tasks = queue("tasks", { value: unchecked<string>() })

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms))
const each = (names: ReadonlyArray<string>, process) => Object.fromEntries(names.map((name) => [name, process]))
const isolation = (isMended: boolean) => ({ isolation: isMended ? "serializable" : "snapshot" })
const expectNoDuplicates = (all: ReadonlyArray<unknown>) => expect(all).toEqual([...new Set(all)])

const retry = async (call: () => Promise<unknown>) => {
  for (let attempt = 1; ; attempt++) {
    try {
      return await call()
    } catch (error) {
      if (attempt === 3) throw error
    }
  }
}

const writeSkew = {
  "two doctors leave": (isMended) => ({
    setup: (db) => Promise.all(["ada", "bob"].map((name) => db.in(doctors).put([name], { isOnCall: true }))),
    processes: each(["ada", "bob"], (db, { name }) =>
      db.transaction(async (tx) => {
        const other = await tx.in(doctors).get(name === "ada" ? "bob" : "ada")
        if (other.isOnCall) await tx.in(doctors).put([name], { isOnCall: false })
      }, isolation(isMended))
    ),
    check: async (db) => {
      const all = await db.in(doctors).list().toArray()
      expect(all.filter(([, { isOnCall }]) => isOnCall)).toHaveLength(1)
    }
  }),
  "four guests book three seats": (isMended) => ({
    processes: each(["ada", "bob", "eve", "joe"], (db, { name }) =>
      db.transaction(async (tx) => {
        if ((await tx.in(seats).count()) < 3) await tx.in(seats).put([name], true)
      }, isolation(isMended))
    ),
    check: async (db) => expect(await db.in(seats).count()).toBe(3)
  }),
  "one process overdraws two accounts": (isMended) => ({
    options: isolation(isMended),
    setup: (db) => Promise.all(["checking", "savings"].map((name) => db.in(accounts).put([name], 50))),
    processes: {
      bank: (db) => {
        const withdraw = (name: string) =>
          db.transaction(async (tx) => {
            const [checking, savings] = await tx.in(accounts).getMany([["checking"], ["savings"]])
            if (checking + savings >= 80) await tx.in(accounts).update([name], (balance) => balance - 80)
          })
        return Promise.all([withdraw("checking"), withdraw("savings")])
      }
    },
    check: async (db) =>
      expect((await db.in(accounts).get("checking")) + (await db.in(accounts).get("savings"))).toBe(20)
  })
}

/** A process that starts again makes a new request. So only the repeat in the program can apply a request twice. */
const repeatAfterUndetermined = {
  "a counter is raised again": (isMended) => ({
    state: () => ({ requests: 0 }),
    processes: {
      web: (db, { state }) => {
        const request = `request ${++state.requests}`
        const addOnce = () =>
          db.transaction(async (tx) => {
            if (await tx.in(receipts).get(request)) return
            await tx.in(receipts).put([request], true)
            await tx.add(["visits"], 1n)
          })
        return retry(isMended ? addOnce : () => db.add(["visits"], 1n))
      }
    },
    check: async (db, { state }) => expect(Number(await db.total(["visits"]))).toBeLessThanOrEqual(state.requests)
  }),
  "a payment is made again": (isMended) => ({
    state: () => ({ requests: 0 }),
    setup: (db) => db.in(accounts).put(["shop"], 0),
    processes: each(["ada", "bob"], async (db, { state }) => {
      const request = `request ${++state.requests}`
      const pay = () =>
        db.transaction(async (tx) => {
          if (isMended && (await tx.in(receipts).get(request))) return
          await tx.in(accounts).update(["shop"], (balance) => balance + 10)
          await tx.in(receipts).put([request], true)
        })
      try {
        await pay()
      } catch (error) {
        if (!(error instanceof KvError) || error.reason !== "undetermined") throw error
        await sleep(1_000)
        await pay()
      }
    }),
    check: async (db) => expect(await db.in(accounts).get("shop")).toBe(10 * (await db.in(receipts).count()))
  }),
  "an order is stored again under a new id": (isMended) => ({
    processes: {
      web: (db, { start }) => {
        const id = crypto.randomUUID()
        return retry(() => db.in(orders).put([isMended ? id : crypto.randomUUID()], { customer: `customer ${start}` }))
      }
    },
    check: async (db) => expectNoDuplicates((await db.in(orders).list().toArray()).map(([, order]) => order.customer))
  })
}

const effectInBody = {
  "a mail is sent while two customers order": (isMended) => ({
    state: () => ({ mails: [] }),
    setup: (db) => db.in(accounts).put(["stock"], 100),
    processes: each(["ada", "bob"], async (db, { name, start, state }) => {
      const sendMail = () => state.mails.push(`order ${start} of ${name}`)
      await db.transaction(async (tx) => {
        await tx.in(accounts).update(["stock"], (left) => left - 1)
        if (!isMended) sendMail()
      })
      if (isMended) sendMail()
    }),
    check: (_, { state }) => expectNoDuplicates(state.mails)
  }),
  "a card is charged by the only process": (isMended) => ({
    state: () => ({ charges: [] }),
    processes: {
      web: async (db, { start, state }) => {
        const charge = async () => {
          await sleep(20)
          state.charges.push(`order ${start}`)
        }
        await db.transaction(async (tx) => {
          await tx.in(orders).put([`order ${start}`], { customer: "ada" })
          if (!isMended) await charge()
        })
        if (isMended) await charge()
      }
    },
    check: (_, { state }) => expectNoDuplicates(state.charges)
  }),
  "the function of update logs": (isMended) => ({
    state: () => ({ log: [] }),
    setup: (db) => db.in(accounts).put(["ada"], 100),
    processes: {
      web: async (db, { start, state }) => {
        await db.in(accounts).update(["ada"], (balance) => {
          if (!isMended) state.log.push(`fee ${start}`)
          return balance - 1
        })
        if (isMended) state.log.push(`fee ${start}`)
      }
    },
    check: (_, { state }) => expectNoDuplicates(state.log)
  })
}

const ignoredLease = {
  "a file is read and written": (isMended) => ({
    state: () => ({ file: { lines: [], token: 0n }, written: [] }),
    processes: each(["ada", "bob"], (db, { name, state: { file, written } }) =>
      db.lock(["file"], { ttl: "10s", wait: "1m" }, async ({ token }) => {
        if (token > file.token) file.token = token
        const lines = [...file.lines, name]
        await sleep(100)
        if (isMended && token < file.token) return
        file.lines = lines
        written.push(name)
      })
    ),
    check: (_, { state }) => expect(state.file.lines).toEqual(state.written)
  }),
  "a row is read and written": (isMended) => ({
    state: () => ({ deposits: 0 }),
    processes: each(["ada", "bob"], (db, { state }) =>
      db.lock(["account"], { ttl: "5s" }, async () => {
        const deposit = async (from) => {
          const balance = (await from.in(accounts).get("shop")) ?? 0
          await from.in(accounts).put(["shop"], balance + 1)
        }
        await (isMended ? db.transaction(deposit) : deposit(db))
        state.deposits += 1
      })
    ),
    check: async (db, { state }) => expect(await db.in(accounts).get("shop")).toBeGreaterThanOrEqual(state.deposits)
  }),
  "a leader gives orders in a loop": (isMended) => ({
    state: () => ({ tokens: [] }),
    processes: each(["ada", "bob", "eve"], (db, { state: { tokens } }) =>
      db.lock(["leader"], { ttl: "30s", wait: "2m" }, async ({ token }) => {
        for (let step = 0; step < 5; step++) {
          await sleep(200)
          if (isMended && tokens.some((seen) => seen > token)) return
          tokens.push(token)
        }
      })
    ),
    check: (_, { state: { tokens } }) => expect(tokens).toEqual(tokens.toSorted((a, b) => Number(a - b)))
  })
}

const jobNotIdempotent = {
  "a job raises a counter": (isMended) => ({
    setup: (db) => db.in(tasks).send("ada"),
    workers: {
      worker: (db) => {
        const addOnce = (job) => db.transaction((tx) => Promise.all([tx.add(["points"], 10n), job.done(tx)]))
        db.in(tasks).consume(isMended ? addOnce : () => db.add(["points"], 10n))
      }
    },
    processes: {},
    check: async (db) => expect(await db.total(["points"])).toBe(10n)
  }),
  "a job sends a mail": (isMended) => ({
    state: () => ({ mails: [] }),
    processes: { web: (db) => db.in(tasks).send("ada@x.org") },
    workers: {
      mailer: (db, { state: { mails } }) =>
        db.in(tasks).consume(({ id }) => {
          // The mended form stands for a mail service that takes an idempotency key.
          if (!isMended || !mails.includes(id)) mails.push(id)
        })
    },
    check: (_, { state }) => expectNoDuplicates(state.mails)
  }),
  "a process consumes until its orders are paid": (isMended) => ({
    setup: async (db) => {
      await db.in(accounts).put(["shop"], 0)
      for (const order of ["a", "b", "c"]) await db.in(tasks).send(order)
    },
    processes: {
      worker: async (db) => {
        const pay = (job) =>
          db.transaction(async (tx) => {
            await tx.in(accounts).update(["shop"], (balance) => balance + 10)
            if (isMended) await job.done(tx)
          })
        const consumer = db.in(tasks).consume(pay, { lease: "5s" })
        while (Object.values(await db.in(tasks).counts()).some((count) => count > 0)) await sleep(500)
        await consumer.stop()
      }
    },
    check: async (db) => expect(await db.in(accounts).get("shop")).toBe(30)
  })
}

/** A mail service that answers after a moment. */
const sendMail = async (mails: Set<string>, to: string) => {
  await sleep(2)
  mails.add(to)
}

const unawaitedEffect = {
  "a job does not wait for its mail": (isMended) => ({
    state: () => new Set(),
    processes: { web: (db) => db.in(tasks).send("ada") },
    workers: {
      mailer: (db, { state }) =>
        db.in(tasks).consume(async ({ value }) => {
          const sending = sendMail(state, value)
          if (isMended) await sending
        })
    },
    check: (_, { state }) => expect([...state]).toEqual(["ada"])
  }),
  "a job does not wait for its write": (isMended) => ({
    setup: (db) => db.in(tasks).send("ada"),
    processes: {},
    workers: {
      worker: (db) =>
        db.in(tasks).consume(async ({ value }) => {
          const writing = db.in(receipts).put([value], true)
          if (isMended) await writing
          else writing.catch(() => {})
        })
    },
    check: async (db) => expect(await db.in(receipts).count()).toBe(1)
  }),
  "a transaction does not wait for its mail": (isMended) => ({
    state: () => new Set(),
    processes: {
      web: (db, { state }) =>
        db.transaction(async (tx) => {
          if (await tx.in(receipts).get("ada")) return
          await tx.in(receipts).put(["ada"], true)
          const sending = sendMail(state, "ada")
          if (isMended) await sending
        })
    },
    check: (_, { state }) => expect([...state]).toEqual(["ada"])
  })
}

const edit = (db, text: string, options) =>
  db.transaction(async (tx) => {
    await tx.in(texts).put(["page"], text)
    await tx.in(tasks).send("page", options)
  })
const copyPage = async (from) => from.in(texts).put(["copy"], await from.in(texts).get("page"))
const expectCopy = async (db) => expect(await db.in(texts).get("copy")).toBe(await db.in(texts).get("page"))

/** `keepId` drops the sends during a job. */
const pageId = (isMended: boolean) => ({ id: "page", ...(!isMended && { keepId: "1ms" }) })

const droppedChange = {
  "a page is edited twice": (isMended) => ({
    processes: {
      web: async (db) => {
        for (const text of ["draft", "final"]) await edit(db, text, pageId(isMended))
      }
    },
    workers: { copier: (db) => db.in(tasks).consume(() => db.transaction(copyPage)) },
    check: expectCopy
  }),
  "edits are seconds apart, and the job ends in its transaction": (isMended) => ({
    processes: {
      web: async (db) => {
        for (const text of ["draft", "better", "final"]) {
          await edit(db, text, { delay: "1s", ...pageId(isMended) })
          await sleep(2_000)
        }
      }
    },
    workers: {
      copier: (db) => db.in(tasks).consume((job) => db.transaction((tx) => copyPage(tx).then(() => job.done(tx))))
    },
    check: expectCopy
  }),
  "two editors save once": (isMended) => ({
    processes: each(["ada", "bob"], (db, { name }) => edit(db, name, pageId(isMended))),
    workers: { copier: (db) => db.in(tasks).consume(() => db.transaction(copyPage)) },
    check: expectCopy
  })
}

/** The mended forms ask the database, whose timestamps have their milliseconds above 18 bits. */
const nowIn = async (tx, isMended: boolean) => (isMended ? Number((await tx.timestamp()) >> 18n) : Date.now())

const agreeingClocks = {
  "the later write wins": (isMended) => {
    const save = (db, by: string) =>
      db.transaction(async (tx) => {
        const at = await nowIn(tx, isMended)
        if (at >= ((await tx.in(times).get("title"))?.at ?? 0)) await tx.in(times).put(["title"], { by, at })
      })
    return {
      state: () => ({ isSaved: false }),
      processes: {
        ada: async (db, { state }) => {
          if (!(await db.in(times).get("title"))) await save(db, "ada")
          state.isSaved = true
        },
        bob: async (db, { state }) => {
          do await sleep(500)
          while (!state.isSaved)
          await save(db, "bob")
        }
      },
      check: async (db) => expect((await db.in(times).get("title")).by).toBe("bob")
    }
  },
  "a seat is reserved for a minute": (isMended) => ({
    state: () => [],
    processes: each(["ada", "bob"], (db, { name, state }) =>
      db
        .transaction(async (tx) => {
          const [at, held] = [await nowIn(tx, isMended), await tx.in(times).get("seat")]
          if (held !== undefined && at < held.at + 60_000) return undefined
          await tx.in(times).put(["seat"], { by: name, at })
          return nowIn(tx, true)
        })
        .then((at) => at === undefined || state.push(at))
    ),
    check: (_, { state: [first, second = Infinity] }) => expect(Math.abs(second - (first ?? 0))).toBeGreaterThan(30_000)
  }),
  "a reader asks for the rows since its last look": (isMended) => ({
    state: () => new Set(),
    processes: {
      web: async (db) => {
        await sleep(1_000)
        await db.transaction(async (tx) => tx.in(times).put(["order"], { by: "ada", at: Date.now() }))
      }
    },
    workers: {
      exporter: async (db, { signal, state }) => {
        for (let since = 0; !signal.aborted; await sleep(500)) {
          const now = Date.now()
          const rows = await db.in(times).list().toArray()
          for (const [[id], { at }] of rows) if (isMended || at >= since - 60_000) state.add(id)
          since = now
        }
      }
    },
    check: (_, { state }) => expect([...state]).toEqual(["order"])
  })
}

export const mistakes = {
  "write skew": writeSkew,
  "a repeat after undetermined": repeatAfterUndetermined,
  "an effect inside a function that runs again": effectInBody,
  "an ignored lease": ignoredLease,
  "a job that is not idempotent": jobNotIdempotent,
  "an effect that is not awaited": unawaitedEffect,
  "a change that is dropped because a running job has its id": droppedChange,
  "clocks that must agree": agreeingClocks
}
