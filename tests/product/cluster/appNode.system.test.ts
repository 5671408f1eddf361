/** Nodes inside this process, each in its thread. examples/test/guestbook.system.test.ts kills such processes. */
import { expect, test } from "bun:test"
import { existsSync, rmSync } from "node:fs"
import { join } from "node:path"
import {
  awaitCondition,
  commandOf,
  directoryBytes,
  freeAddresses,
  makeWorkplace,
  spawnProcess
} from "@reefkv/node/testing"
import * as reefkv from "../../../packages/reefkv/src/index.ts"
import { huntTest } from "../../../scripts/sample.ts"
import { checkReports } from "../checkReports.ts"
import { unpack } from "../releases/archives.ts"
import { definitions, users } from "../releases/sample.ts"
import { runsAfterChangedRead } from "../runsAfterChangedRead.ts"

const { KvError, open } = reefkv
const main = join(import.meta.dir, "../../../packages/reefkv/src/cli/reefkv.ts")
const timeoutMs = 180_000
const statusAt = async (host: string) => (await fetch(`http://${host}/status`)).json()
const failureOf = async (opening: Promise<unknown>) => {
  const error = await opening.catch((error) => error)
  expect(error).toBeInstanceOf(KvError)
  return `${error.reason}: ${error.message}`
}

test(
  "a release's embedded directory founds a cluster with an empty node and `reefkv node`, which keep its data",
  async () => {
    using files = await unpack("646aee5a/embedded-killed")
    const directory = join(files.directory, "store-collections")
    const peers = freeAddresses(3)
    const args = ["node", "--data", join(files.directory, "c"), "--host", peers[2], "--peers", peers.join()]
    const command = spawnProcess({ name: "node", main, args })
    await using closing = new AsyncDisposableStack()
    closing.defer(() => command.kill())
    const openAt = async (at: string, host: string) => closing.use(await open(at, { cluster: { host, peers } }))
    const [second, first] = await Promise.all([
      openAt(join(files.directory, "b"), peers[1]),
      openAt(directory, peers[0])
    ])
    expect(await second.add(["visits"], 1n)).toBe(43n)
    expect(await failureOf(open(directory))).toMatch(/^refused: .* open it with the option cluster/)

    // A module that is loaded again shares the node.
    await (await openAt(directory, peers[0])).close()
    expect(await failureOf(openAt(directory, peers[1]))).toContain("with other options")

    const allVote = ({ schedulers }) => schedulers?.filter(({ role }) => role !== "learner").length === 3
    await awaitCondition("all have joined", async () => {
      const status = await statusAt(peers[1])
      return (status.is_well && allVote(status)) || undefined
    })
    // Another process gets an answer from this node while the application's thread is blocked.
    const { stdout } = Bun.spawnSync([...commandOf(main), "ctl", "--pd", peers[0], "status"])
    expect(`${stdout}`).toMatch(/^members +(\S+ (leader|follower),? ?){3}$/m)

    await checkReports(second, first, 30)

    await first.close()
    expect(await failureOf(first.add(["visits"], 1n))).toStartWith("closed")
    expect(await second.in(definitions(reefkv).users).get(3)).toEqual(users[3])
    expect(await second.add(["visits"], 1n)).toBe(44n)
    await command.kill()
  },
  timeoutMs
)

test(
  "two directories with data are both refused, and stay as they are",
  async () => {
    using files = await unpack("646aee5a/embedded-killed")
    const directories = ["store", "store-collections"].map((name) => join(files.directory, name))
    const peers = freeAddresses(2)
    const before = directories.map(directoryBytes)
    const both = directories.map((directory, i) => failureOf(open(directory, { cluster: { host: peers[i], peers } })))
    const refusal = expect.stringMatching(/^refused: .* all but one must be empty/)
    expect(await Promise.all(both)).toEqual([refusal, refusal])
    expect(directories.map(directoryBytes)).toEqual(before)
  },
  timeoutMs
)

huntTest(
  "a node without its peers, at a taken address, or with a wrong setting gives the cause",
  async () => {
    await using workplace = makeWorkplace()
    const at = (name: string) => join(workplace.directory, name)
    const [host, absent] = freeAddresses(2)
    using taken = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } })
    const twice = `127.0.0.1:${taken.port}`
    const failures = await Promise.all([
      failureOf(open(at("a"), { cluster: { host, peers: [host, absent], startTimeoutMs: 100 } })),
      failureOf(open(at("b"), { cluster: { host: twice, peers: twice } })),
      failureOf(open(at("c"), { cluster: { host, peers: host, settings: { "log.levl": "info" } } }))
    ])
    expect(failures).toEqual([
      expect.stringMatching(/^unavailable: open: timed out after 100 ms waiting for the cluster: /),
      expect.stringMatching(/^unavailable: .* the port is in use/),
      expect.stringMatching(/^invalid-argument: .*log\.levl/)
    ])
    const inUse = await open(at("b"), { cluster: { host: twice, peers: twice } }).catch((error) => error)
    expect(inUse.code).toBe("in-use")
    expect([at("b"), at("c")].filter(existsSync)).toEqual([])
  },
  timeoutMs
)

huntTest(
  "the end of the node's thread is an event, and the next open starts it again",
  async () => {
    await using workplace = makeWorkplace()
    const [host] = freeAddresses(1)
    const stopped = Promise.withResolvers()
    const onEvent = (event) => event.type === "node-stopped" && stopped.resolve(event.error)
    await (await open(workplace.directory)).close()
    await using db = await open(workplace.directory, { cluster: { host, peers: host }, onEvent })
    await db.add(["visits"], 1n)
    globalThis[Symbol.for("reefkv.nodes")]
      .get(workplace.directory)
      .thread.thread.worker.emit("error", new Error("a bug"))
    expect(await failureOf(stopped.promise.then(Promise.reject.bind(Promise)))).toMatch(/^unavailable: .* a bug/)
    await using again = await open(workplace.directory, { cluster: { host, peers: host }, isolation: "snapshot" })
    expect(await again.raw.transaction((tx) => tx.isolation)).toBe("snapshot")
    expect(await runsAfterChangedRead(again)).toBe(1)
    expect(await again.total(["visits"])).toBe(1n)
    await again.close()

    // As after a crash between the founding and the mark.
    rmSync(join(workplace.directory, ".node"))
    expect(await failureOf(open(workplace.directory))).toContain("open it with the option cluster")
  },
  timeoutMs
)
