/**
 * Recorded transactional requests with the replies of another implementation, which was compared with TiKV's source.
 *
 * Each line of `percolator.jsonl.gz` is a sequence for an empty store. Names are those of kvproto, and fields with their
 * default value are absent. `tikv` replaces `resp` where the other implementation differs from TiKV's source. An error text
 * is written as `<…>`, and any text except "" is equal to it.
 */
import { gunzipSync } from "node:zlib"
import { decode, encode, kvrpcpb, type Method, RESOLVER_SOURCE, services } from "@reefkv/wire"
import type { CommandRequest } from "../../src/command/Command.ts"
import { commandOf } from "../../src/runner/commands.ts"
import { makeWorld } from "../support/world.ts"

type Json = string | number | boolean | ReadonlyArray<Json> | { readonly [name: string]: Json }
type Fields = { readonly [name: string]: Json }

interface Step {
  readonly cmd: string
  readonly req: Fields
  readonly resp: Fields
  readonly tikv?: Fields
  readonly differs?: true
}
export interface Sequence {
  readonly id: string
  readonly steps: ReadonlyArray<Step>
}

export const readSequences = async (): Promise<ReadonlyArray<Sequence>> => {
  const packed = await Bun.file(new URL("percolator.jsonl.gz", import.meta.url)).bytes()
  const lines = new TextDecoder().decode(gunzipSync(packed)).split("\n")
  return lines.filter((line) => line !== "").map((line) => JSON.parse(line) as Sequence)
}

const methods: Readonly<Record<string, unknown>> = services.Tikv.methods

export interface Difference {
  readonly at: string
  readonly request: Fields
  readonly expected: Json
  readonly found: Json
}

/** Later than every timestamp in the records. */
const farSeconds = 1e10

/** Sends the requests in order, through the codecs. Returns the first reply that differs. */
export const replay = async ({ id, steps }: Sequence): Promise<Difference | undefined> => {
  const world = await makeWorld({ apiVersion: "V1" })
  // Calculated commit timestamps may not be far ahead of the clock.
  world.clock.seconds = farSeconds
  try {
    for (const [i, { cmd, req, resp, tikv }] of steps.entries()) {
      const method = methods[cmd] as Method<CommandRequest, unknown> | undefined
      const command = method === undefined ? undefined : commandOf(method)
      if (method === undefined || command === undefined) throw new Error(`${id}: ${cmd} is not served`)
      // TiKV trusts every rollback, also one that undoes a commit. Our stores answer in the same way to this source.
      const context = { ...world.context(), requestSource: RESOLVER_SOURCE }
      const request = { ...(toMessage(method.request.create() as object, req) as object), context }
      const reply = await world.call(command, decode(method.request, encode(method.request, request)))
      const found = toJson(decode(method.response, encode(method.response, reply)))
      const expected = normal(tikv ?? resp)
      if (cmd === "KvPrewrite" && isObject(found) && isObject(expected) && "errors" in expected) {
        for (const name of ["min_commit_ts", "one_pc_commit_ts"]) {
          delete (found as Record<string, Json>)[name]
          delete (expected as Record<string, Json>)[name]
        }
      }
      if (!isEqual(expected, found)) return { at: `${id} step ${i} ${cmd}`, request: req, expected, found }
    }
    return undefined
  } finally {
    await world.close()
  }
}

const camel = (name: string): string => name.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase())
const snake = (name: string): string => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)

const toBytes = (text: string): Uint8Array =>
  text.startsWith("hex:") ? Uint8Array.from(Buffer.from(text.slice(4), "hex")) : new TextEncoder().encode(text)
const fromBytes = (value: Uint8Array): string => {
  const text = new TextDecoder().decode(value)
  return /^[ -~]*$/.test(text) ? text : `hex:${Buffer.from(value).toString("hex")}`
}

const enums: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  op: kvrpcpb.Op,
  lock_type: kvrpcpb.Op,
  assertion: kvrpcpb.Assertion,
  assertion_level: kvrpcpb.AssertionLevel,
  pessimistic_actions: kvrpcpb.PrewriteRequest_PessimisticAction,
  action: kvrpcpb.Action,
  reason: kvrpcpb.WriteConflict_Reason
}
const elements: Readonly<Record<string, () => object>> = {
  mutations: () => kvrpcpb.Mutation.create(),
  txn_infos: () => kvrpcpb.TxnInfo.create()
}

/** `fields` over the defaults of a message, with the types of the defaults. */
const toMessage = (defaults: object, fields: Fields): object => {
  const message = defaults as Record<string, unknown>
  for (const [name, value] of Object.entries(fields)) {
    const before = message[camel(name)]
    if (before === undefined) throw new Error(`no field ${name}`)
    message[camel(name)] = Array.isArray(value)
      ? value.map((one: Json) => toElement(name, one))
      : toScalar(name, before, value)
  }
  return message
}
const toElement = (name: string, value: Json): unknown => {
  const defaults = elements[name]
  if (defaults !== undefined) return toMessage(defaults(), value as Fields)
  return enums[name]?.[String(value)] ?? toBytes(String(value))
}
const toScalar = (name: string, before: unknown, value: Json): unknown => {
  if (before instanceof Uint8Array) return toBytes(String(value))
  if (typeof before === "bigint") return BigInt(String(value))
  if (typeof before === "number") return enums[name]?.[String(value)] ?? Number(value)
  return value
}

/** A message in the form of the recordings, with all numbers as text. */
const toJson = (value: unknown, name = ""): Json => {
  if (value instanceof Uint8Array) return fromBytes(value)
  if (Array.isArray(value)) return value.map((one) => toJson(one, name))
  if (typeof value === "object" && value !== null) {
    const fields: Record<string, Json> = {}
    for (const [field, part] of Object.entries(value)) {
      const isDefault =
        part === undefined || part === 0 || part === 0n || part === false || part === "" || part?.length === 0
      if (!isDefault) fields[snake(field)] = toJson(part, snake(field))
    }
    return fields
  }
  const named = Object.entries(enums[name] ?? {}).find(([, number]) => number === value)
  return named?.[0] ?? (typeof value === "boolean" ? value : String(value))
}
const normal = (value: Json): Json => {
  if (Array.isArray(value)) return value.map(normal)
  if (isObject(value)) return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, normal(part)]))
  return typeof value === "number" ? String(value) : value
}

const isObject = (value: Json): value is Fields => typeof value === "object" && !Array.isArray(value)

const isEqual = (expected: Json, found: Json): boolean => {
  if (typeof expected === "string" && /^(<.*>|\*)$/.test(expected)) return typeof found === "string" && found !== ""
  if (Array.isArray(expected)) {
    return (
      Array.isArray(found) && expected.length === found.length && expected.every((one, i) => isEqual(one, found[i]))
    )
  }
  if (!isObject(expected)) return expected === found
  if (!isObject(found)) return false
  const names = new Set([...Object.keys(expected), ...Object.keys(found)])
  return [...names].every(
    (name) => name in expected && name in found && isEqual(expected[name] as Json, found[name] as Json)
  )
}
