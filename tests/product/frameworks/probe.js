/** Runs in the server of a recipe, and tries the parts of the package that the recipe does not use. It imports each entry. */
import { collection, open, queue, unchecked } from "reefkv"
import { keyvStore } from "reefkv/keyv"
import { serveKvConnect } from "reefkv/kv-connect"
import { openSql } from "reefkv/sql"
import { advanceClock } from "reefkv/testing"
import driver from "reefkv/unstorage"
import { database } from "./database"

/** The signals of the watches that have started since the question `observe`. */
const watchSignals = () => {
  globalThis.watchSignals ??= []
  return globalThis.watchSignals
}

const answers = {
  observe: async () => {
    const db = await database()
    const tableOf = db.in.bind(db)
    db.in = (definition) => {
      const table = tableOf(definition)
      const watch = (options) => {
        watchSignals().push(options.signal)
        return table.watch(options)
      }
      const member = (name) => (typeof table[name] === "function" ? table[name].bind(table) : table[name])
      return new Proxy({}, { get: (_, name) => (name === "watch" ? watch : member(name)) })
    }
    return "observing"
  },

  watches: () => watchSignals().filter(({ aborted }) => !aborted).length,

  /** Each SQL copy has a thread. */
  resources: () => ({
    listeners: process.listenerCount("SIGTERM") + process.listenerCount("SIGINT"),
    threads: process.report.getReport().workers.length
  }),

  entries: () => [keyvStore, serveKvConnect, advanceClock, driver].map((one) => typeof one).join(" "),

  /** The messages that no consumer has finished. */
  messages: async () => {
    const { dead, running, waiting } = await (await database()).in(queue("welcomes", { value: unchecked() })).counts()
    return dead + running + waiting
  },

  /** Writes so much that the store starts a thread for its file. */
  thread: async ({ directory }) => {
    const outcome = Promise.withResolvers()
    const observe = (worker) => {
      worker.once("message", () => outcome.resolve("answered"))
      worker.once("error", (error) => outcome.resolve(error.message))
    }
    process.once("worker", observe)
    const db = await open(directory)
    for (let i = 0; i < 200; i++) await db.raw.put(`${i}`, new Uint8Array(100_000).fill(i))
    await db.close()
    process.off("worker", observe)
    return Promise.race([outcome.promise, "none was started"])
  },

  sql: async () => {
    const db = await database()
    const notes = collection("notes", { key: [Number], value: unchecked() })
    await db.in(notes).put(1, "selected")
    const sql = openSql(db, [notes])
    const [{ value }] = await sql`select value from notes`.finally(() => sql.close())
    return value
  },

  node: async ({ directory, host }) => {
    const db = await open(directory, { cluster: { host, peers: host }, onEvent: () => {} })
    const page = await (await fetch(`http://${host}/dashboard/`)).text()
    await db.close()
    return page.includes("<html") ? "dashboard" : page
  }
}

export const probe = async (request) => {
  try {
    return { answer: await answers[request.question](request) }
  } catch (error) {
    return { answer: `error: ${error.message}` }
  }
}
