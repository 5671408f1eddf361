/** `reefkv start -- command`, as CI calls it. */
import { expect, test } from "bun:test"
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { networkInterfaces, tmpdir } from "node:os"
import { join } from "node:path"
import { commandOf } from "@reefkv/node/testing"

const main = join(import.meta.dir, "../../../packages/reefkv/src/cli/reefkv.ts")

test("start does not exit with 0 if a signal stops its command", async () => {
  await using child = Bun.spawn([...commandOf(main), "start", "--stores", "1", "--", "cat"], { stdin: "pipe" })
  // `cat` runs when it has copied a line.
  child.stdin.write("a line\n")
  await child.stdin.flush()
  await child.stdout.getReader().read()
  child.kill("SIGTERM")
  expect(await child.exited).toBe(143)
}, 120_000)

test("start refuses fewer stores than its directory has, because regions would have no quorum", async () => {
  const data = mkdtempSync(join(tmpdir(), "reefkv-start-"))
  try {
    for (const name of ["store-1", "store-2", "store-3"]) mkdirSync(join(data, name))
    const command = [...commandOf(main), "start", "--data", data, "--stores", "1", "--", "true"]
    await using child = Bun.spawn(command, { stderr: "pipe" })
    expect(await child.stderr.text()).toContain("has the data of 3 stores: give --stores 3")
    expect(await child.exited).toBe(1)
  } finally {
    rmSync(data, { recursive: true })
  }
}, 120_000)

/** Runs a command that prints the address of the cluster. */
const startAt = async (...flags: ReadonlyArray<string>) => {
  const command = [...commandOf(main), "start", "--stores", "1", ...flags, "--", "printenv", "REEFKV_PD"]
  await using child = Bun.spawn(command, { stderr: "pipe" })
  return { out: await child.stdout.text(), errors: await child.stderr.text(), code: await child.exited }
}

test("start takes its engine from --config, unless --engine names one", async () => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-start-"))
  try {
    writeFileSync(join(folder, "a.toml"), '[storage]\nengine = "memory"')
    const flags = ["--config", join(folder, "a.toml"), "--data", join(folder, "data")]
    expect((await startAt(...flags)).errors).toContain("storage.engine memory keeps no files")
    expect(await startAt(...flags, "--engine", "sqlite")).toMatchObject({ code: 0, errors: "" })
  } finally {
    rmSync(folder, { recursive: true })
  }
}, 120_000)

const hasIpv6 = Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === "::1"))

test.skipIf(!hasIpv6)(
  "start listens on an IPv6 address, with or without brackets",
  async () => {
    for (const host of ["::1", "[::1]"]) {
      expect(await startAt("--host", host)).toEqual({
        out: expect.stringMatching(/^\[::1\]:\d+\n$/),
        errors: "",
        code: 0
      })
    }
  },
  120_000
)

test("ctl reaches the cluster of start, although the environment has the credentials of another", async () => {
  const command = [...commandOf(main), "start", "--stores", "1", "--", ...commandOf(main), "ctl", "put", "a", "1"]
  const env = { ...process.env, REEFKV_CA: "a", REEFKV_CERT: "b", REEFKV_KEY: "c", REEFKV_TOKEN: "d" }
  await using child = Bun.spawn(command, { env })
  expect([await child.stdout.text(), await child.exited]).toEqual(["stored\n", 0])
}, 120_000)
