/** Commands of clients: each is a transaction, run by the client of packages/client. */
import type { KvError, Transaction } from "@reefkv/client"
import {
  type KeyClient,
  type KeyRequest,
  type KeyResult,
  keyResultText,
  parseKeyRequest,
  runKeyRequest
} from "@reefkv/server"
import { parseKeyText } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import { decodeUtf8, type People } from "../People.ts"
import type { Until } from "../protocol.ts"
import { type Command, refuse, storeOf, wholeOf } from "./Command.ts"

const scanMax = 20
const loadMax = 2_000
const trafficMax = 200

type Entries = ReadonlyArray<readonly [key: string, value: string]>

const putOf = ([key, value, ...more]: ReadonlyArray<string>): KeyRequest => {
  if (key === undefined || value === undefined || more.length % 2 !== 0)
    return refuse("expected keys, each with its value: put KEY VALUE …")
  const also = more.flatMap((word, i) => (i % 2 === 0 ? [{ key: word, value: more[i + 1]! }] : []))
  return { op: "put", key, value, also }
}
const usersOf = (count: number): Entries =>
  Array.from({ length: count }, (_, i) => [
    `user/${String(i).padStart(4, "0")}`,
    `the profile of user ${i}, born in ${1950 + ((i * 37) % 60)}`
  ])

const putAll = (txn: Transaction, entries: Entries): Effect.Effect<void, KvError> =>
  Effect.sync(() => {
    for (const [key, value] of entries) txn.put(key, value)
  })

const keysOf = (txn: Transaction): KeyClient<KvError> => ({
  get: (key) => txn.get(key),
  put: (key, value) => Effect.sync(() => txn.put(key, value)),
  delete: (key) => Effect.sync(() => txn.delete(key)),
  scan: (start, end, limit) => Stream.runCollect(txn.scan({ start, end, limit }))
})

/** Writes a key as one word of a command. */
const wordOf = (key: string): string => {
  const word = key.replaceAll('"', "\\042")
  return /\s/.test(word) ? `"${word}"` : word
}

const answerOf = (request: KeyRequest, result: KeyResult): string => {
  const summary = keyResultText(request.op, result, "key")
  if (request.op !== "scan") return result.pairs[0]?.value ?? summary
  const lines = result.pairs.map(({ key, value }) => `${key} = ${value}`)
  if (result.next === undefined) return [...lines, summary].join("\n")
  const nextPage = `scan ${wordOf(result.next)} ${wordOf(request.end)}`.trimEnd()
  return [...lines, `${summary}: \`${nextPage}\``].join("\n")
}

/** Runs the code of the dashboard's Keys view, so that both have the same answers. */
const askKeys = (people: People, request: KeyRequest): void => {
  const parsed = parseKeyRequest(request)
  people.ask(
    (client) => client.transaction((txn) => runKeyRequest(keysOf(txn), parsed)),
    (result) => answerOf(request, result)
  )
}

/** A little longer than the timeout of the client. */
const answer: Until = { answered: true, forMs: 10_000 }

export const clientCommands: ReadonlyArray<Command> = [
  {
    name: "put",
    usage: "put KEY VALUE [KEY VALUE …]",
    what: "writes keys in one transaction",
    until: answer,
    run: ({ people }, args) => askKeys(people, putOf(args))
  },
  {
    name: "get",
    usage: "get KEY [at STORE]",
    what: "reads a key; `at STORE` asks only that store",
    until: answer,
    run: (lab, [key = refuse("expected a key"), at, store]) => {
      if (at === "at") return lab.people.readAt(storeOf(lab, store), parseKeyText(key))
      askKeys(lab.people, { op: "get", key })
    }
  },
  {
    name: "delete",
    usage: "delete KEY",
    what: "deletes a key",
    until: answer,
    run: ({ people }, [key = refuse("expected a key")]) => askKeys(people, { op: "delete", key })
  },
  {
    name: "scan",
    usage: "scan [FROM [TO]]",
    what: `reads up to ${scanMax} keys in order`,
    until: answer,
    run: ({ people }, [start = "", end = ""]) => askKeys(people, { op: "scan", start, end, limit: scanMax })
  },
  {
    name: "move",
    usage: "move AMOUNT FROM TO",
    what: "reads two numbers and writes both, in one transaction",
    until: answer,
    run: ({ people }, [text, from = refuse("expected two keys"), to = refuse("expected two keys")]) => {
      const amount = wholeOf(text, "an amount", Number.MAX_SAFE_INTEGER)
      people.ask(
        (client) =>
          client.transaction((txn) =>
            Effect.gen(function* () {
              const numberOf = (value: Uint8Array | undefined): number =>
                Number(value === undefined ? 0 : decodeUtf8(value)) || 0
              const left = numberOf(yield* txn.get(from)) - amount
              const right = numberOf(yield* txn.get(to)) + amount
              txn.put(from, String(left))
              txn.put(to, String(right))
              return `${from} = ${left}, ${to} = ${right}`
            })
          ),
        (text) => text
      )
    }
  },
  {
    name: "load",
    usage: "load COUNT [and die]",
    what: "writes users in one transaction; `and die` ends the client's process between its two phases",
    until: answer,
    run: ({ people }, [text, ...then]) => {
      const users = usersOf(wholeOf(text, `a number up to ${loadMax}`, loadMax))
      if (then.join(" ") === "and die") {
        return people.askAndDie((txn) => putAll(txn, users))
      }
      people.ask(
        (client) => client.transaction((txn) => putAll(txn, users)),
        () => `${users.length} users written in one transaction`
      )
    }
  },
  {
    name: "traffic",
    usage: "traffic PER_SECOND",
    what: "starts background writes from other clients; 0 stops them",
    run: ({ people }, [text]) => people.setTraffic(wholeOf(text, `a number up to ${trafficMax}`, trafficMax))
  }
]
