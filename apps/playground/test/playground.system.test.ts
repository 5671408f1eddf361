/**
 * Runs the playground as a user does: it loads, reports, ends on a signal, deletes its temporary files, finds existing
 * data, and prints a clear error for invalid options.
 */
import { describe, expect, test } from "bun:test"
import { readdirSync, writeFileSync } from "node:fs"
import { createServer } from "node:net"
import { join } from "node:path"
import { connect } from "@reefkv/client"
import { awaitCondition, directoryBytes, fetchJson } from "@reefkv/node/testing"
import { ciOrHunt, huntTest, sampleOf } from "../../../scripts/sample.ts"
import {
  childPids,
  isAlive,
  play,
  preparedWorkplace,
  schedulerOf,
  testExit,
  testSecondStart,
  testTimeoutMs
} from "./support/play.ts"

test(
  "with API version v1 the cluster is empty: a raw key could become a region bound that transactional clients cannot decode",
  async () => {
    await using workplace = preparedWorkplace()
    const playground = play(workplace, "--engine", "memory", "--api-version", "v1")
    const kv = await connect(await schedulerOf(playground), { apiVersion: "V1" })
    const keys: Array<Uint8Array> = []
    for await (const [key] of kv.scan({})) keys.push(key)
    expect(keys).toEqual([])
    await kv.close()
  },
  testTimeoutMs
)

describe("--exit", () => {
  testExit("sqlite")

  huntTest(
    "--load none: starts and stops",
    async () => {
      await using workplace = preparedWorkplace()
      const { code, lines } = await play(
        workplace,
        "--exit",
        "--load",
        "none",
        "--engine",
        "memory",
        "--quiet"
      ).awaitEnd()
      expect(code).toBe(0)
      expect(lines).toHaveLength(1)
      expect(lines[0]).toStartWith("first write accepted")
    },
    testTimeoutMs
  )
})

describe("--data", () => testSecondStart())

/** For each region, the roles of its peers. */
const rolesIn = async (schedulerAddress: string): Promise<ReadonlyArray<ReadonlyArray<string>>> => {
  const { regions } = (await fetchJson(schedulerAddress, "/pd/api/v1/regions")) as {
    readonly regions: ReadonlyArray<{ readonly peers: ReadonlyArray<{ readonly role_name: string }> }>
  }
  return regions.map(({ peers }) => peers.map(({ role_name }) => role_name))
}

const rolesByStores = [
  [3, ["Voter", "Voter", "Voter"]],
  [2, ["Voter", "Learner"]]
] as const
for (const [stores, roles] of sampleOf(rolesByStores, ([stores]) => stores === 2)) {
  test(
    `"The cluster is up" with ${stores} stores: the region has its replicas (${roles.join(", ")})`,
    async () => {
      await using workplace = preparedWorkplace()
      const playground = play(workplace, "--stores", `${stores}`, "--engine", "memory", "--load", "none")
      expect(await rolesIn(await schedulerOf(playground))).toEqual([[...roles]])
      expect(await playground.stop()).toMatchObject({ code: 0 })
    },
    testTimeoutMs
  )
}

describe("processes of a playground", () => {
  test(
    "the death of a store is reported, and the others keep working",
    async () => {
      await using workplace = preparedWorkplace()
      const playground = play(workplace, "--processes", "--engine", "memory", "--load", "none")
      await using kv = await connect(await schedulerOf(playground))
      const [, pid] = await playground.waitForLine(/^store-3 \(pid (\d+)\): store/)
      process.kill(Number(pid), "SIGKILL")
      await playground.waitForLine(/^store-3 \(pid \d+\) ended with SIGKILL$/)
      await kv.put("after", "the death")
      expect(await playground.stop()).toMatchObject({ code: 0 })
      await awaitCondition("no child is left", () => (childPids(playground).some(isAlive) ? undefined : true))
    },
    testTimeoutMs
  )
})

describe("errors", () => {
  test(
    "invalid flags: exit code 2, an error text, and no process is started",
    async () => {
      await using workplace = preparedWorkplace()
      const badLine = join(workplace.directory, "bad.tsv")
      writeFileSync(badLine, "a\tb\nno tab here\n")
      const absent = join(workplace.directory, "absent.tsv")
      const refusals: ReadonlyArray<readonly [args: ReadonlyArray<string>, code: number, said: string]> = [
        [["--stores", "0"], 2, "--stores: expected 1 to 16, got 0"],
        [["--stores", "17"], 2, "--stores: expected 1 to 16, got 17"],
        [["--engine", "lmdb"], 2, 'Invalid value for flag --engine: "lmdb". Expected: "sqlite" | "rocksdb" | "memory"'],
        [["--region-size", "10"], 2, "--region-size: expected at least 1024, got 10"],
        [["--port", "65536"], 2, "--port: expected 0 to 65535, got 65536"],
        [["--sotres", "3"], 2, "Unrecognized flag: --sotres"],
        [["--load", absent], 1, `${absent}: cannot be read: there is no such file`],
        [["--load", badLine], 1, `${badLine}: line 2: expected key, a tab and a value`],
        [["--data", badLine], 1, `--data: ${badLine} cannot be used: a file is in the way`]
      ]
      // Each start from the sources costs seconds, so CI takes one refusal for each exit code.
      const sample = sampleOf(refusals, ([, code], at) => at === refusals.findIndex((other) => other[1] === code))
      await Promise.all(
        sample.map(async ([args, code, said]) => {
          const ended = await play(workplace, ...args).awaitEnd()
          expect(ended.stderr).toContain(said)
          expect(ended.code).toBe(code)
          expect(ended.lines.join("\n")).not.toContain("bootstrapped")
        })
      )
      expect(readdirSync(workplace.temporary)).toEqual([])
    },
    testTimeoutMs
  )

  test(
    "a port in use: exit code 1, an error text, and no files left",
    async () => {
      await using workplace = preparedWorkplace()
      const taken = createServer()
      await new Promise<void>((resolve) => taken.listen(0, "127.0.0.1", resolve))
      const address = taken.address()
      const port = typeof address === "object" && address !== null ? address.port : 0
      const sentence = `cannot listen on 127.0.0.1:${port}: the port is in use; stop the other process or choose another port`
      const ways = sampleOf(
        [
          { how: [], stderr: `error: ${sentence}` },
          { how: ["--processes"], stderr: `error: scheduler ended before it was ready: error: ${sentence}` }
        ],
        ({ how }) => how.length === 0
      )
      const ended = await Promise.all(ways.map(({ how }) => play(workplace, "--port", String(port), ...how).awaitEnd()))
      taken.close()
      expect(ended).toMatchObject(ways.map(({ stderr }) => ({ code: 1, stderr })))
      expect(directoryBytes(workplace.temporary)).toEqual({})
    },
    testTimeoutMs
  )
})

test.each(ciOrHunt([[[]]], [[[]], [["--processes"]]]))(
  "a store whose engine fails shows its error, also with --quiet %j",
  async (args) => {
    await using workplace = preparedWorkplace()
    const engine = join(import.meta.dir, "failingEngine.ts")
    const playground = play(
      workplace,
      "--engine",
      engine,
      "--stores",
      "1",
      "--load",
      workplace.data,
      "--quiet",
      ...args
    )
    const [line] = await playground.waitForLine(/.*has stopped.*/)
    expect(line).toMatch(/^error: store.\d+ has stopped: .*this batch does not fit/)
    await playground.stop()
  },
  testTimeoutMs
)
