/**
 * A variant of the workload `serializable` whose reads have several parts, and so are sent as KvRead. A single list is
 * read through an index entry, which holds the last character of the list's key. Other reads include an index entry.
 */
import { type ReadRequest, reading, type Transaction } from "@reefkv/client"
import { Effect, Result, Stream } from "effect"
import type { Run } from "../Run.ts"
import type { Workload } from "../Workload.ts"
import { type Reader, runListClients } from "./ListClient.ts"
import { serializable, serializableOperations } from "./serializable.ts"
import { TxnProcess } from "./TxnProcess.ts"
import { trouble } from "./trouble.ts"

const indexMaxMs = 30_000
/** The default limit of a scan, which is more than the number of keys in any range. */
const limitMax = 100

const bytesOf = (key: unknown): Uint8Array => new TextEncoder().encode(String(key))

export const throughLookups = (run: Pick<Run, "count">, through: Reader): Reader => {
  const lookUp = (name: string, request: ReadRequest) =>
    reading(
      through.reader,
      () => request,
      (found) => {
        run.count(name)
        return found
      }
    )
  return {
    reader: through.reader,
    get: (key) => {
      const name = String(key)
      const request = { keys: [bytesOf(`entry/${name.at(-1)}`)], rowPrefix: bytesOf(name.slice(0, -1)) }
      return Effect.map(lookUp("rowLookups", request), ({ values }) => values[1])
    },
    batchGet: (given) => {
      const page = { range: { start: bytesOf("entry/"), end: bytesOf("entry0") }, limit: 1, reverse: false }
      return Effect.map(lookUp("keyLookups", { keys: Array.from(given, bytesOf), page }), ({ values }) => [...values])
    },
    scan: (options = {}) => {
      const { end, limit = limitMax, reverse = false, start } = options
      const page = { range: { start: bytesOf(start), end: bytesOf(end) }, limit, reverse }
      return Stream.unwrap(
        Effect.map(lookUp("rangeLookups", { keys: [bytesOf("entry/0")], page }), ({ entries, page: { rest } }) => {
          const found = Stream.fromIterable(entries)
          if (rest === undefined || entries.length === limit) return found
          run.count("ordinaryReads")
          return Stream.concat(found, through.scan({ ...rest, limit: limit - entries.length, reverse }))
        })
      )
    }
  }
}

export const putIndex = (txn: Transaction): Effect.Effect<void> =>
  Effect.sync(() => {
    for (const digit of "0123456789") txn.put(`entry/${digit}`, digit)
  })

const writeIndex = (run: Run): void => {
  const process = new TxnProcess(run.cluster, "client index", {})
  const write = (done: (isWritten: boolean) => void): void =>
    process.run(
      "the index",
      (client) => client.transaction(putIndex),
      (result) => (Result.isSuccess(result) ? done(true) : write(done))
    )
  run.wait("the index is written", write, indexMaxMs)
}

export const lookups: Workload = {
  name: "lookups",
  what: "serializable transactions and snapshots that read with KvRead, checked for strict serializability",
  options: serializable.options,
  play: (run) =>
    runListClients(
      run,
      {
        deaths: 0.003,
        lists: () => ({
          keys: run.options.keys,
          valuesMax: run.rng.pick([2, 4, 12]),
          hasLongKeys: false,
          isolation: "serializable"
        }),
        operations: serializableOperations(run.rng, "serializable", (reader) => throughLookups(run, reader))
      },
      (acting, lists) => {
        writeIndex(run)
        trouble(run, { acting, splitKey: lists.splitKey })
      }
    )
}
