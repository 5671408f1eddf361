/**
 * A variant of the workload `serializable` whose reads try the KvRead request first. A single list is read through an
 * index entry, which holds the last character of the list's key. The first read of a snapshot or transaction gets its
 * timestamp from the store.
 */
import type { KvError, LookedUp, Lookup, Transaction } from "@reefkv/client"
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

const isTransaction = (reader: Reader): reader is Transaction => "put" in reader

const lookUp = (reader: Reader, lookup: Lookup): Effect.Effect<LookedUp | undefined, KvError> =>
  Effect.callback((resume) => {
    const frozen = isTransaction(reader) ? reader.frozen() : undefined
    const send = (frozen ?? reader).direct?.lookUpLater(lookup)
    frozen?.release()
    if (send === undefined) resume(Effect.undefined)
    else
      send(
        (found) => resume(Effect.succeed(found)),
        (error) => resume(Effect.fail(error))
      )
  })

export const throughLookups = (run: Pick<Run, "count">, reader: Reader): Reader => {
  const counted = <A>(name: string, result: A): A => {
    run.count(name)
    return result
  }
  return {
    get: (key) => {
      const name = String(key)
      return Effect.flatMap(
        lookUp(reader, { keys: [bytesOf(`entry/${name.at(-1)}`)], rowPrefix: bytesOf(name.slice(0, -1)) }),
        (found) =>
          found?.values.length === 2
            ? counted("rowLookups", Effect.succeed(found.values[1]))
            : counted("ordinaryReads", reader.get(key))
      )
    },
    batchGet: (given) => {
      const keys = Array.from(given, bytesOf)
      return Effect.flatMap(lookUp(reader, { keys }), (found) =>
        found?.values.length === keys.length
          ? counted("keyLookups", Effect.succeed([...found.values]))
          : counted("ordinaryReads", reader.batchGet(keys))
      )
    },
    scan: (options = {}) => {
      const { end, limit = limitMax, reverse = false, start } = options
      const page = { range: { start: bytesOf(start), end: bytesOf(end) }, limit, reverse }
      return Stream.unwrap(
        Effect.map(lookUp(reader, { keys: [], page }), (found) =>
          found !== undefined && (found.rest === undefined || found.entries.length === limit)
            ? counted("rangeLookups", Stream.fromIterable(found.entries))
            : counted("ordinaryReads", reader.scan(options))
        )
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
