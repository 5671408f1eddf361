/**
 * Each client reads what each client has committed just before its death.
 *
 * With `die NAME…` a program commits the value NAME to `a/NAME` and `z/NAME`, which are in two regions. It prints `committed`, and ends
 * without the rest of the commit. With `read NAME…` it prints `KEY=VALUE` for those keys. A read resolves the locks, so each pair of
 * writer and reader has a name of its own.
 */
import { join } from "node:path"
import { ctl, startCluster } from "./cluster.ts"
import type { Counts } from "./counts.ts"

export interface DyingClient {
  readonly name: string
  readonly command: (address: string) => ReadonlyArray<string>
  /** The client cannot leave out a second phase, so each commit needs a process that is killed after it. */
  readonly commitsOnce?: true | undefined
}

/** The Python and Rust clients fail a read sooner than the locks of a dead client expire. */
const lockExpiryMs = 3_500
const programTimeoutMs = 60_000
const errorCharactersMax = 2_000

const ours: DyingClient = {
  name: "typescript",
  command: (address) => [process.execPath, join(import.meta.dir, "dyingClient.ts"), address],
  commitsOnce: true
}

const nameOf = (writer: DyingClient, reader: DyingClient): string => `${writer.name}-to-${reader.name}`

/** Returns how many of the expected lines are missing. */
const run = async (command: ReadonlyArray<string>, expected: ReadonlyArray<string>): Promise<number> => {
  const child = Bun.spawn([...command], { stdout: "pipe", stderr: "pipe", timeout: programTimeoutMs })
  const [output, errors] = await Promise.all([new Response(child.stdout).text(), new Response(child.stderr).text()])
  const missing = expected.filter((line) => !output.split("\n").includes(line))
  if (missing.length > 0) {
    console.log(
      `FAIL ${command.join(" ")} did not print ${missing.join(", ")}:\n${(output + errors).slice(-errorCharactersMax)}`
    )
  }
  return missing.length
}

/** The commits of all writers count as one test, and so do the reads of each reader. */
export const runDeaths = async (others: ReadonlyArray<DyingClient>, directory: string): Promise<Counts> => {
  const clients = [ours, ...others]
  console.log(`\n== commits of dead clients: ${clients.map(({ name }) => name).join(", ")}`)
  const startedMs = performance.now()
  const { address, stop } = await startCluster(directory, "default")
  try {
    await ctl("--pd", address, "split", "m")
    const deaths = clients.map(async (writer) => {
      const names = clients.map((reader) => nameOf(writer, reader))
      let missing = 0
      for (const some of writer.commitsOnce ? names.map((name) => [name]) : [names]) {
        missing += await run([...writer.command(address), "die", ...some], ["committed"])
      }
      return missing
    })
    const uncommitted = Math.max(...(await Promise.all(deaths)))
    await Bun.sleep(lockExpiryMs)
    const reads = clients.map((reader) => {
      const names = clients.map((writer) => nameOf(writer, reader))
      return run(
        [...reader.command(address), "read", ...names],
        names.flatMap((name) => [`z/${name}=${name}`, `a/${name}=${name}`])
      )
    })
    const results = [uncommitted, ...(await Promise.all(reads))]
    const failed = results.filter((missing) => missing > 0).length
    console.log(`${clients.length ** 2} pairs took ${((performance.now() - startedMs) / 1000).toFixed(1)} s`)
    return { passed: results.length - failed, failed, checks: 2 * clients.length ** 2 }
  } finally {
    await stop()
  }
}
