/** Compares the database with the model. */
import { msOf } from "@reefkv/database"
import { awaitCondition } from "@reefkv/node/testing"
import { type Answer, show } from "./ApplicationProcess.ts"
import type { Instance } from "./Instance.ts"
import type { Life } from "./live.ts"
import { viewOf } from "./vocabulary.ts"

/** Only a fault takes so long, also on a busy machine. */
export const patienceMs = 90_000
const differencesMax = 10

export const until = (what: string, isTrue: () => Promise<boolean> | boolean) => {
  let failure: unknown
  // `awaitCondition` would call again after an error, and so hide it.
  const look = async () => {
    try {
      return (await isTrue()) || undefined
    } catch (error) {
      failure = error
      return true
    }
  }
  return awaitCondition(what, look, patienceMs).then(() => failure === undefined || Promise.reject(failure))
}

/** Gives the store's periodic work the chance to do harm. No check relies on this time. */
export const letTimePass = async (server: Instance, ms: number) => {
  const nowMs = async () => msOf(await server.ask("timestamp"))
  const endMs = (await nowMs()) + ms
  await until(`the store's time advances by ${ms} ms`, async () => (await nowMs()) >= endMs)
}

export const expectSame = (what: string, found: unknown, expected: unknown) => {
  if (!Bun.deepEquals(found, expected)) throw new Error(`${what} is ${show(found)}, but must be ${show(expected)}`)
}

export const expectEntries = (what: string, found: object, expected: object) => {
  const keys = Object.keys({ ...expected, ...found }).filter((key) => !Bun.deepEquals(found[key], expected[key]))
  const lines = keys.map((key) => `  ${key} is ${show(found[key])}, but must be ${show(expected[key])}`)
  if (keys.length > 0)
    throw new Error(`${what} differs in ${keys.length} keys:\n${lines.slice(0, differencesMax).join("\n")}`)
}

/** The write as this version of the application makes it. */
export const inVersion = (version: number, write) => ({
  ...write,
  ...(write.member && { member: viewOf(version, write.member) }),
  ...(write.change && { change: viewOf(version, write.change) }),
  ...(write.rows && { rows: write.rows.map(([id, member]) => [id, viewOf(version, member)]) })
})

/** The answer must be the model's, and the model takes the write. */
export const accept = ({ count, model }: Life, server: Instance, write, { error, value }: Answer) => {
  const { writes, ...expected } = model.outcomeOf(write)
  const found = error === undefined ? { value } : { reason: error.reason }
  expectSame(`in ${server.name}, the answer to ${show(write)}${error ? ` (${error.message})` : ""}`, found, expected)
  model.write(writes)
  count(expected.reason === undefined ? `write ${write.type}` : `refusal ${expected.reason}`)
}

export const perform = async (life: Life, server: Instance, planned) => {
  const write = inVersion(server.version, planned)
  accept(life, server, write, await server.attempt(write))
}

export const checkAll = async (life: Life, server: Instance) =>
  expectEntries(`what ${server.name} reads`, await server.ask("readAll"), life.model.expected(server.version))
