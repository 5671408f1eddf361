/** All that a process of the application can be asked to do. Each function gets the open application and the call. */
import { Clock, Effect } from "effect"
import * as reefkv from "../../../../packages/reefkv/src/index.ts"
import { agedDefinitions } from "../../releases/agedSample.ts"
import { definitions, hex } from "../../releases/sample.ts"
import { definitionsOf } from "./definitions.ts"
import { jobCalls } from "./jobCalls.ts"
import { readAll } from "./readAll.ts"
import { transferIn, writeCalls } from "./writeCalls.ts"

const watchCalls = {
  watch: async (app, { since }) => {
    const changes = []
    const watching = new AbortController()
    const follow = async (name: string) => {
      for await (const { key, revision, value } of app.db.in(app[name]).watch({ since, signal: watching.signal })) {
        changes.push({ name, key: `${name}/${key[0]}`, revision, value })
      }
    }
    app.watch = { changes, watching, ended: Promise.all(["accounts", "receipts"].map(follow)) }
  },
  // A watch that has failed wins the race.
  changes: ({ watch }) => Promise.race([watch.ended, watch.changes]),
  stopWatching: async ({ watch }) => {
    watch.watching.abort()
    await watch.ended
  }
}

const transactionCalls = {
  /** Returns when the transaction has done all but its commit. */
  beginTransfer: (app, { transfer }) => {
    const [written, mayCommit] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    let runs = 0
    const ended = app.db.transaction(async (tx) => {
      runs++
      await transferIn(app, tx, transfer)
      written.resolve()
      await mayCommit.promise
    })
    app.openTransfer = { commit: mayCommit.resolve, runs: ended.then(() => runs) }
    return Promise.race([written.promise, app.openTransfer.runs])
  },
  /** Returns how often the function of the transaction has run. */
  commitTransfer: ({ openTransfer }) => {
    openTransfer.commit()
    return openTransfer.runs
  }
}

const expiryCalls = {
  /** The rows `stamp` and `stamp + 1` expire, and so does a counter. The row `stamp + 2` stays. */
  logIn: async ({ db, logins }, { stamp, ttlMs }) => {
    const table = db.in(logins)
    const ttl = `${ttlMs}ms`
    for (const i of [0, 1, 2]) await table.insert([stamp + i], { token: `token ${i}` }, { ttl })
    for (const amount of [1n, 2n]) await db.add(["tries", stamp], amount, { ttl })
    await table.update([stamp + 1], (login) => ({ ...login, isSeen: true }))
    await table.put([stamp + 2], { token: "token 2" })
  },
  logins: async ({ db, logins }, { stamp }) => {
    const snapshot = db.snapshot()
    const idsOf = async (list) => (await list.toArray()).map(([[id]]) => id)
    const table = snapshot.in(logins)
    return {
      at: await snapshot.timestamp(),
      tries: await snapshot.total(["tries", stamp]),
      ids: await idsOf(table.list()),
      byToken: await idsOf(table.listBy("token"))
    }
  },
  logOut: ({ db, logins }, { id }) => db.in(logins).delete(id)
}

export const calls = {
  ...writeCalls,
  ...jobCalls,
  ...watchCalls,
  ...transactionCalls,
  ...expiryCalls,
  readAll,
  timestamp: ({ db }) => db.snapshot().timestamp(),
  /** The store takes requests in order, so those that a killed process has sent are applied when this returns. */
  barrier: async ({ db }) => {
    await db.raw.delete("life/none")
    await db.add(["barriers"], 1n)
  },
  indexed: ({ db, members }) => db.indexed(members),
  upgrade: ({ db, members }) => db.upgrade(members),
  dropIndex: ({ db, members }) => db.dropIndex(members, "city"),
  downgrade: ({ db, members }) => db.downgrade(members, { migrations: 0 }),
  readAsVersion: ({ db }, { version }) => db.in(definitionsOf(version).members).count(),
  regionIds: async ({ db }, { isRaw }) => {
    const { pd } = db.raw.embedded.parts.at(isRaw ? 0 : -1)
    const all = { start: new Uint8Array(), end: new Uint8Array() }
    const regions = Effect.flatMap(Clock.monotonicTimeNanos, (now) =>
      pd.scanRegions(all, 1_000, Number(now) / 1e6 + 60_000)
    )
    return new Set((await Effect.runPromise(regions)).map(({ region }) => region.id))
  },
  backup: async ({ db }, { folder, since }) => void (await db.backup(folder, since === undefined ? {} : { since })),
  restore: async ({ db }, { folder }) => void (await db.restore(folder)),
  /** What a release has left in the directory. */
  readInherited: async ({ db }) => {
    const rows = async (definition) => (await db.in(definition).list().toArray()).map(([, value]) => value)
    const pairs = (await db.raw.scan().toArray()).map((pair) => pair.map(hex))
    return {
      rawPairs: pairs.filter(([key]) => !key.startsWith(hex(Buffer.from("life/")))),
      users: await rows(definitions(reefkv).users),
      people: await rows(agedDefinitions(reefkv).people)
    }
  }
}
