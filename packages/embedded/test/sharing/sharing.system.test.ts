/** Guests of a directory. Both sides are in this process, and talk over the real socket. */
import { afterAll, expect, test } from "bun:test"
import {
  chmodSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync
} from "node:fs"
import { connect, createServer } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Effect, Exit, Scope } from "effect"
import { version } from "../../../../package.json"
import { kvSuite } from "../../../client/test/kvSuite.ts"
import { serializableSuite } from "../../../client/test/serializableSuite.ts"
import { txnSuite } from "../../../client/test/txnSuite.ts"
import { watchSuite } from "../../../client/test/watchSuite.ts"
import { open } from "../../src/clients/open.ts"
import { openHost } from "../../src/host/Host.ts"
import { WriteGate } from "../../src/host/WriteGate.ts"
import { Kind, Link, protocol } from "../../src/sharing/protocol/Link.ts"
import { decodeJson, encodeJson } from "../../src/sharing/protocol/messages.ts"
import { errorOf, isOwner, openElsewhere, until } from "../sharingProcesses.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-sharing-"))
afterAll(() => rmSync(root, { recursive: true, force: true }))
let directories = 0
const newDirectory = () => join(root, `d${++directories}`)

const asGuest = async () => {
  const directory = newDirectory()
  const owner = await open(directory)
  const kv = await openElsewhere(directory)
  expect(isOwner(kv)).toBe(false)
  return { kv, cleanUp: owner.close }
}
kvSuite("a guest", asGuest)
txnSuite("a guest", asGuest)
serializableSuite("a guest", asGuest)
watchSuite("a guest", asGuest)

/** Has the directory's locks, and answers no connect request, like the releases. */
const holdWithoutSharing = async (directory) => {
  const scope = Scope.makeUnsafe()
  const options = { engine: "sqlite", directory, historyMs: () => 0, onDamage() {}, onClockWarning() {} } as const
  await Effect.runPromise(Scope.provide(openHost({ ...options, gate: new WriteGate() }), scope))
  return { [Symbol.asyncDispose]: () => Effect.runPromise(Scope.close(scope, Exit.void)) }
}

test("while owners close one after the other, each swap of a guest is applied once, and its watch misses nothing", async () => {
  const directory = newDirectory()
  const owners = [await open(directory), await openElsewhere(directory), await openElsewhere(directory)]
  await using kv = await openElsewhere(directory)
  const watch = kv.watch({ prefix: "n" })
  await watch.ready
  let count = 0
  let isOver = false
  const swapping = (async () => {
    for (; !isOver; count++) {
      const { swapped } = await kv.compareAndSwap("n", count === 0 ? undefined : `${count}`, `${count + 1}`)
      expect(swapped).toBe(true)
      await kv.transaction((txn) => txn.put("n", `${count}`))
    }
  })()
  for (const owner of [...owners, undefined]) {
    const before = count
    await Promise.race([swapping, until(() => count > before + 3)])
    await owner?.close()
  }
  isOver = true
  await swapping
  expect(isOwner(kv)).toBe(true)
  const seen: Array<number> = []
  for await (const { value } of watch) if (seen.push(Number(Buffer.from(value))) === count) break
  expect(seen).toEqual(Array.from({ length: count }, (_, i) => i))
})

test("a shared directory has only the store's folders, so it can be copied", async () => {
  const directory = newDirectory()
  await using owner = await open(directory)
  await using guest = await openElsewhere(directory)
  await guest.put("a", "1")
  expect(readdirSync(directory).sort()).toEqual(["scheduler", "store"])
  cpSync(directory, `${directory}-copy`, { recursive: true })
  expect(await owner.getString("a")).toBe("1")
})

test("a path that is too long for a socket is shared too", async () => {
  const directory = join(newDirectory(), "long ".repeat(40))
  await using owner = await open(directory)
  await using guest = await openElsewhere(directory)
  await guest.put("a", "1")
  expect(await owner.getString("a")).toBe("1")
})

test.each([
  [0o755, 0o600],
  [0o770, 0o660],
  [0o1777, 0o600]
])("only those who may write the directory can use its socket: %d", async (mode, expected) => {
  const directory = newDirectory()
  await using _ = await open(directory)
  chmodSync(directory, mode)
  writeFileSync(join(directory, ".knock"), "")
  await until(() => !readdirSync(directory).includes(".knock"))
  expect(statSync(join(directory, ".socket")).mode & 0o777).toBe(expected)
})

test("several opens at once, also through a symbolic link, are one store", async () => {
  const directory = newDirectory()
  mkdirSync(directory)
  await Bun.$`ln -s ${directory} ${directory}-link`
  const all = await Promise.all([open(directory), open(`${directory}-link`), open(join(directory, "."))])
  expect(all.map(isOwner)).toEqual([true, true, true])
  await Promise.all(all.map((kv) => kv.close()))
  await using _ = await holdWithoutSharing(directory)
})

test("a directory that was deleted while it was open is a new store for the next open", async () => {
  const directory = newDirectory()
  await using before = await open(directory)
  await before.put("a", "1")
  rmSync(directory, { recursive: true })
  await using after = await open(directory)
  expect(await after.get("a")).toBeUndefined()
})

test("a guest whose directory was deleted does not create an empty one", async () => {
  const directory = newDirectory()
  const owner = await open(directory)
  const damage: Array<string> = []
  await using guest = await openElsewhere({ directory, onDamage: (message) => damage.push(message) })
  rmSync(directory, { recursive: true })
  await owner.close()
  await expect(guest.get("a")).rejects.toThrow("was deleted or replaced while it was open")
  expect([damage.length, readdirSync(root).includes(`d${directories}`)]).toEqual([1, false])
})

test("an owner that does not share is named as the cause, and the directory stays as it was", async () => {
  const directory = newDirectory()
  await using _ = await holdWithoutSharing(directory)
  await expect(open({ directory, timeoutMs: 200 })).rejects.toMatchObject({
    reason: "unavailable",
    message: expect.stringMatching(/has this directory open.*earlier version.*stop it first/)
  })
  expect(readdirSync(directory).sort()).toEqual(["scheduler", "store"])
})

test("a call that waits for the next owner fails when its guest closes", async () => {
  const directory = newDirectory()
  await using _ = await holdWithoutSharing(directory)
  const { promise: asked, resolve } = Promise.withResolvers()
  const parts = [{ apiVersion: "V2", clusterId: 1n, storeId: 1 }]
  const server = createServer((socket) => {
    const frame = ({ kind }) => {
      if (kind === Kind.hello) link.send(Kind.hello, 0, 0, encodeJson({ protocol, pid: 7, release: version, parts }))
      if (kind !== Kind.scheduler) return
      server.close()
      socket.destroy()
      resolve()
    }
    const link = new Link(socket, { frame, writable() {}, ended() {} })
  }).listen(join(directory, ".socket"))
  const guest = await open(directory)
  const call = guest
    .snapshot()
    .timestamp()
    .catch((error) => error.reason)
  await asked
  await until(() => readdirSync(directory).includes(".knock"))
  await guest.close()
  expect(await call).toBe("closed")
})

test("an owner with another protocol is refused", async () => {
  const directory = newDirectory()
  await using _ = await holdWithoutSharing(directory)
  await using server = createServer((socket) => {
    const frame = () => link.send(Kind.hello, 0, 0, encodeJson({ protocol: 99, pid: 7 }))
    const link = new Link(socket, { frame, writable() {}, ended() {} })
  })
  server.listen(join(directory, ".socket"))
  await expect(open(directory)).rejects.toMatchObject({
    reason: "refused",
    message: expect.stringMatching(/process 7 .* another version of reefkv .* use the same version in both/)
  })
})

test.each([
  ["announces no release", {}, "a release of ReefKV before 0.14"],
  ["announces an old release", { release: "0.13.0" }, "ReefKV 0.13.0"]
])("an owner that %s is refused, and receives nothing but the guest's release", async (_name, fields, runs) => {
  const directory = newDirectory()
  await using _ = await holdWithoutSharing(directory)
  const received: Array<unknown> = []
  const ended = Promise.withResolvers<void>()
  await using server = createServer((socket) => {
    const frame = ({ body, kind }) => {
      received.push(kind === Kind.hello ? decodeJson(body) : kind)
      link.send(Kind.hello, 0, 0, encodeJson({ protocol, pid: 7, parts: [], ...fields }))
    }
    const link = new Link(socket, { frame, writable() {}, ended: ended.resolve })
  })
  server.listen(join(directory, ".socket"))
  const names = () => readdirSync(directory, { recursive: true }).sort()
  const before = names()
  const error = await errorOf(open(directory))
  expect(error.reason).toBe("refused")
  expect(error.message).toContain(`process 7, which has this directory open, runs ${runs}, which cannot work with`)
  await ended.promise
  expect(received).toEqual([{ protocol, release: version }])
  expect(names()).toEqual(before)
})

test("an old copy of the package that has the directory open in this thread is refused", async () => {
  const directory = newDirectory()
  await using owner = await open(directory)
  const { gate } = globalThis[Symbol.for("reefkv/directories/2")].get(realpathSync(directory))
  delete gate.mixed
  expect(await errorOf(open(directory))).toMatchObject({
    reason: "refused",
    message: expect.stringMatching(/another copy of the package .* upgrade it to 0.14 first/)
  })
  await owner.put("k", "still open")
})

test.each([
  ["no release", undefined, false],
  ["0.13", "0.13.0", false],
  ["0.14", "0.14.0", true],
  ["this release", version, true]
])(
  "an owner announces its release to a guest of %s, and serves only a recent one",
  async (_name, release, isServed) => {
    const directory = newDirectory()
    await using _ = await open(directory)
    writeFileSync(join(directory, ".knock"), "")
    await until(() => readdirSync(directory).includes(".socket"))
    const [welcome, ended] = [Promise.withResolvers(), Promise.withResolvers<void>()]
    const frame = ({ body }) => welcome.resolve(decodeJson(body))
    const link = new Link(connect(join(directory, ".socket")), { frame, writable() {}, ended: ended.resolve })
    link.send(Kind.hello, 0, 0, encodeJson({ protocol, release }))
    const answer = await welcome.promise
    expect([answer.release, answer.protocol === protocol]).toEqual([version, isServed])
    if (!isServed) await ended.promise
    link.destroy()
  }
)

test("an owner that cannot listen tells the guest why, and serves on", async () => {
  const directory = newDirectory()
  await using owner = await open(directory)
  mkdirSync(join(directory, ".socket", "in the way"), { recursive: true })
  await expect(openElsewhere(directory)).rejects.toMatchObject({
    reason: "refused",
    message: expect.stringMatching(/cannot share it: .*\.socket.*Use a local file system that has sockets/)
  })
  await owner.put("a", "1")
})
