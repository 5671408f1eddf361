/** Several users of one directory, and the named pipes of Windows. The users are numbers without accounts. */
import { afterAll, describe, expect, setDefaultTimeout, test } from "bun:test"
import {
  chmodSync,
  chownSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync
} from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { huntTest } from "../../../scripts/sample.ts"
import { open } from "../src/clients/open.ts"
import { errorOf, startProcess, until } from "./sharingProcesses.ts"

setDefaultTimeout(120_000)
const root = mkdtempSync(join(tmpdir(), "reefkv-rights-"))
chmodSync(root, 0o755)
afterAll(() => rmSync(root, { recursive: true, force: true }))
let directories = 0
const newPath = () => join(root, `d${++directories}`)
const [service, operator, stranger, team] = [61_001, 61_002, 61_003, 61_100]

const newDirectory = (mode) => {
  const directory = newPath()
  mkdirSync(directory)
  chownSync(directory, service, team)
  chmodSync(directory, mode)
  return directory
}

/** Its first group is its own. */
const startAs = async (uid, groups, umask) => {
  const started = startProcess()
  await started.run(
    async (self, [id, others, mask, warmUp]) => {
      // SQLite is loaded while the process may still read it.
      await (await self.open(warmUp)).close()
      process.umask(mask)
      process.setgroups(others)
      process.setgid(id)
      process.setuid(id)
    },
    [uid, groups, umask, newPath()]
  )
  return started
}

/** The different rights of all that is in the directory. */
const rightsIn = (directory, ofEach) =>
  [
    ...new Set(readdirSync(directory, { recursive: true }).map((name) => ofEach(lstatSync(join(directory, name)))))
  ].sort()
const modeOf = ({ mode }) => (mode & 0o777).toString(8)

test("a new directory is for its user alone, and one that exists keeps its mode", async () => {
  const [made, given] = [newPath(), newPath()]
  mkdirSync(given)
  chmodSync(given, 0o750)
  await using _ = await open(made)
  await using __ = await open(given)
  expect([modeOf(statSync(made)), rightsIn(made, modeOf)]).toEqual(["700", ["600", "700"]])
  expect([modeOf(statSync(given)), rightsIn(given, modeOf)]).toEqual(["750", ["640", "750"]])
})

describe.skipIf(process.getuid?.() !== 0).concurrent("other users (skipped without root)", () => {
  test.each([
    ["root", 0, 0o700, ["600", "700"]],
    ["a member of the group", operator, 0o770, ["660", "770"]]
  ])("%s creates the store, serves the service, and is killed; the service goes on", async (_, uid, mode, modes) => {
    const directory = newDirectory(mode)
    await using other = await startAs(uid, [team], 0o077)
    await using own = await startAs(service, [team], 0o077)
    await other.open(directory)
    await own.open(directory)
    await own.run((self) => self.kv.put("k", "1"))
    expect(rightsIn(directory, modeOf)).toEqual(modes)
    expect(rightsIn(directory, ({ gid }) => gid)).toEqual([team])
    if (uid === 0) expect(rightsIn(directory, (stats) => stats.uid)).toEqual([service])
    await other.kill()
    expect(await own.run((self) => self.kv.getString("k"))).toBe("1")
  })

  huntTest("root that has changed only its effective user opens a store with read-only markers", async () => {
    const directory = newDirectory(0o700)
    await using program = startProcess()
    await program.run(async (self, path) => (await self.open(path)).close(), directory)
    for (const name of ["engine", "format"]) chmodSync(join(directory, "store", name), 0o400)
    await program.run((_, id) => process.seteuid(id), service)
    await program.open(directory)
    await program.run((self) => self.kv.put("k", "1"))
    expect(await program.run((self) => self.kv.getString("k"))).toBe("1")
  })

  test("a user who may only read the directory gets a clear error, and cannot connect to its socket", async () => {
    const directory = newDirectory(0o755)
    await using owner = await startAs(service, [team], 0)
    await using reader = await startAs(stranger, [], 0o022)
    await owner.open(directory)
    expect(await errorOf(reader.open(directory))).toMatchObject({
      reason: "refused",
      message: expect.stringContaining("writable for this user")
    })
    writeFileSync(join(directory, ".knock"), "")
    await until(() => !readdirSync(directory).includes(".knock"))
    owner.child.kill("SIGSTOP")
    const connect = (_, path) =>
      new Promise((resolve) => {
        const socket = process.getBuiltinModule("node:net").connect({ path })
        socket.on("connect", () => resolve("connected")).on("error", () => resolve("failed"))
      })
    expect(modeOf(statSync(join(directory, ".socket")))).toBe("600")
    expect(await reader.run(connect, join(directory, ".socket"))).toBe("failed")
  })

  test.each(["store/data.lock", "store/data.db-wal", "scheduler/history", "scheduler"])(
    "root does not follow a link at %s",
    async (name) => {
      const directory = newDirectory(0o700)
      await (await open(directory)).close()
      const target = newPath()
      writeFileSync(target, "of root", { mode: 0o644 })
      rmSync(join(directory, name), { recursive: true, force: true })
      symlinkSync(target, join(directory, name))
      expect((await errorOf(open(directory))).message).toContain("root does not follow it")
      expect([readFileSync(target, "utf8"), statSync(target).uid]).toEqual(["of root", 0])
    }
  )
})

/**
 * Named pipes by the rules of libuv's `src/win/pipe.c`, over sockets in `folder`. A connection is an instance of its pipe until both
 * ends are closed. While a pipe has an instance, `listen` fails with EADDRINUSE, and `connect` waits if no instance is free.
 */
const imitateWindows = async (self, folder) => {
  const { existsSync, readdirSync, rmSync, writeFileSync } = process.getBuiltinModule("node:fs")
  const net = process.getBuiltinModule("node:net")
  await (await self.open(`${folder}/warm-up-${process.pid}`)).close()
  const nameOf = (pipe) => Bun.hash(pipe).toString(36)
  const hasInstance = (pipe) => readdirSync(folder).some((name) => name.startsWith(`${nameOf(pipe)}.`))
  const pipes = {
    createServer: (onSocket) => {
      const server = net.createServer(onSocket)
      const listen = server.listen.bind(server)
      server.listen = ({ path }, done) => {
        if (!hasInstance(path)) return listen({ path: `${folder}/${nameOf(path)}` }, done)
        setImmediate(() => server.emit("error", Object.assign(new Error("listen"), { code: "EADDRINUSE" })))
        return server
      }
      return server
    },
    connect: ({ path }) => {
      const file = `${folder}/${nameOf(path)}`
      if (!existsSync(file) && hasInstance(path)) {
        const waiting = new net.Socket()
        waiting.cork()
        return waiting
      }
      const instance = `${file}.${crypto.randomUUID()}`
      return net
        .connect({ path: file }, () => writeFileSync(instance, ""))
        .once("close", () => rmSync(instance, { force: true }))
    }
  }
  const builtin = process.getBuiltinModule
  process.getBuiltinModule = (name) => (name === "node:net" ? pipes : builtin(name))
  Object.defineProperty(process, "platform", { value: "win32" })
}

test("on Windows a third process joins, and a stopped guest of the last owner keeps no process out", async () => {
  const [directory, pipes] = [newPath(), newPath()]
  mkdirSync(pipes)
  await using first = startProcess()
  await using second = startProcess()
  await using third = startProcess()
  for (const one of [first, second, third]) {
    await one.run(imitateWindows, pipes)
    await one.open(directory)
  }
  await third.run((self) => self.kv.put("k", "1"))
  second.child.kill("SIGSTOP")
  await first.run((self) => self.kv.close())
  await until(() => third.run((self) => self.kv.embedded.advanceClock(0)))
  await first.open(directory)
  second.child.kill("SIGCONT")
  for (const one of [first, second]) expect(await one.run((self) => self.kv.getString("k"))).toBe("1")
})
