/** Errors and events name a stored key as the program does, whichever layer has written their text. */
import { expect, test } from "bun:test"
import { inspect } from "node:util"
import { printable, terminalLine } from "@reefkv/wire"
import * as fc from "fast-check"
import { virtualStore } from "../../../../tests/product/virtualStore.ts"
import { collection, KvError, unchecked } from "../../../reefkv/src/index.ts"
import { namesForKeeps } from "../../src/collections/definitions/references.ts"
import { namedText } from "../../src/errors/namedKeys.ts"
import { listenerOf } from "../../src/events/events.ts"
import { packKey } from "../../src/format/key.ts"
import { describeStored } from "../../src/format/layout.ts"

const printed = (...parts) => printable(packKey(parts))
const row = printed("users", 0n, "acme", 7)

test("any key of a row is found in a sentence", async () => {
  const parts = [fc.string({ unit: "binary" }), fc.string(), fc.double({ noNaN: true }), fc.bigInt(), fc.boolean()]
  const keys = fc.array(fc.oneof(...parts, fc.uint8Array()), { minLength: 1, maxLength: 4 })
  const ends = fc.constantFrom("", " from now", '": no', "; nothing", ", and", ". Read", "'s lock", "\nnext")
  await fc.assert(
    fc.property(keys, ends, (parts, end) => {
      const key = packKey(["users", 0n, ...parts])
      expect(namedText(`at ${printable(key)}${end}`)).toBe(`at ${terminalLine(describeStored(key))}${end}`)
    })
  )
})

test.each([
  [`from ${row} to ${printed("users", 0n, "b")}\\377.`, 'from users["acme", 7] to users["b"].'],
  [`get of "${printed("users", 0n, "acme")}\\002a b…" (200 bytes)`, 'get of "users["acme"]…" (200 bytes)'],
  [`${printed("users", 1n, "mail")}\\000${printed(7)} is locked`, "the index of mail in users is locked"],
  [printed("", 0n, "visits"), 'counter["visits"]'],
  [printed("", 1n, "export"), 'lock["export"]'],
  [printed("", 2n, 5, "users", 7), "the expiry of users[7]"],
  [printed("", 3n, "users"), "the lock for filling the indexes of users"],
  [printed("mails", 0n, "id:a/1", 0, 0n, 0), 'the id "a/1" of the queue mails'],
  ...["a\\000\\377 is raw", "\\002a\\000\\025", printed("other", 9n, 1)].map((text) => [text, text])
])("%s becomes %s", (text, expected) => expect(namedText(text)).toBe(expected))

test("events name keys in their messages and errors", () => {
  const events = []
  const tell = listenerOf((event) => events.push(event))
  tell({ type: "watch-waits", message: `has locked ${row}. Watches continue` })
  tell({ type: "failed", work: "a", error: new KvError({ reason: "deadline", message: `${row} was locked` }) })
  expect(events[0].message).toBe('has locked users["acme", 7]. Watches continue')
  expect(events[1].error.message).toBe('users["acme", 7] was locked')
})

test("a conflict and a failed read name the row, also in their stacks and causes", async () => {
  const world = await virtualStore()
  try {
    const users = collection("users", { key: [String, Number], value: unchecked() })
    const [db, other] = [world.process(), world.process()]
    await db.in(users).put(["acme", 7], 1)
    const body = async (tx) => {
      const value = await tx.in(users).get("acme", 7)
      await db.outside(() => other.in(users).put(["acme", 7], 5))
      await tx.in(users).put(["acme", 7], value + 1)
    }
    const conflict = await db.transaction(body, { attempts: 1 }).catch((error) => error)
    const snapshot = () => {
      throw new KvError({ reason: "deadline", message: `get of "${row}": timed out` })
    }
    const late = await world
      .process({}, { snapshot })
      .in(users)
      .list()
      .toArray()
      .catch((error) => error)
    for (const error of [conflict, late]) {
      expect(error.message).toContain('users["acme", 7]')
      expect(inspect(error)).not.toContain("\\002users")
    }
  } finally {
    await world.close()
  }
})

test("an error about keeps names the field that it lacks", () => {
  const users = collection("users", { key: [String, Number], value: unchecked() })
  const same = (value) => value
  const define = () =>
    collection("tickets", {
      key: [Number],
      value: unchecked(),
      index: [["org", "user"]],
      references: [{ on: ["org", "user"], to: users }],
      migrations: [{ up: same, down: same, keeps: ["org"] }]
    })
  expect(define).toThrow('needs "user" in keeps of migration 1')
  const { migrations } = collection("tickets", {
    key: [Number],
    value: unchecked(),
    migrations: [{ up: same, down: same, keeps: ["org"] }, { rename: { user: "owner" } }]
  })
  expect(namesForKeeps(migrations, 0, ["org", "owner"])).toBe('"user"')
})
