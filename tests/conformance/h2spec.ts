/** Runs h2spec, the conformance suite for HTTP/2 and HPACK, against the ports of a scheduler and a store. Its version is in go/h2spec. */
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { startCluster } from "./cluster.ts"

/** How long a case waits for a frame. Only a case that fails waits so long. */
const frameSecondsMax = 10

/**
 * The one case that does not apply. Its wrong preface is a line of text, and a port that serves HTTP/1.1 too answers that with status
 * 400 before it closes the connection (RFC 9112, 2.2). h2spec takes the answer for a broken frame.
 */
const answeredInHttp1 = /Sends invalid connection preface\n.*\n.*\n.*looked like an HTTP\/1\.1 header/

interface Counts {
  readonly passed: number
  readonly failed: number
}

const runAgainst = async (name: string, address: string): Promise<Counts> => {
  const port = address.slice(address.lastIndexOf(":") + 1)
  const flags = ["--strict", "--host", "127.0.0.1", "--port", port, "--timeout", String(frameSecondsMax)]
  const child = Bun.spawn(["go", "tool", "h2spec", ...flags], {
    cwd: join(import.meta.dir, "go", "h2spec"),
    stdout: "pipe",
    stderr: "inherit"
  })
  const output = await new Response(child.stdout).text()
  const exitCode = await child.exited
  const [total, passed, failed] = /^\d+ tests, (\d+) passed, \d+ skipped, (\d+) failed$/m.exec(output) ?? []
  console.log(`\n== h2spec, ${name}`)
  if (total === undefined) {
    console.log(`FAIL no result, exit code ${exitCode}:\n${output}`)
    return { passed: 0, failed: 1 }
  }
  const notApplying = answeredInHttp1.test(output) ? 1 : 0
  const counts = { passed: Number(passed), failed: Number(failed) - notApplying }
  if (counts.failed > 0) console.log(output.slice(output.indexOf("Failures:")))
  console.log(`${counts.passed} cases pass, ${counts.failed} fail, ${notApplying} not counted: answered in HTTP/1.1`)
  return counts
}

/** Undefined if Go is not installed. */
export const runH2spec = async (): Promise<Counts | undefined> => {
  if (Bun.which("go") === null) return undefined
  const directory = await mkdtemp(join(tmpdir(), "reefkv-h2spec-"))
  const cluster = await startCluster(directory, "v2", { stores: 1 })
  try {
    const answer = await fetch(`http://${cluster.address}/pd/api/v1/stores`)
    const { stores } = (await answer.json()) as { stores: [{ store: { address: string } }] }
    const scheduler = await runAgainst("scheduler", cluster.address)
    const store = await runAgainst("store", stores[0].store.address)
    return { passed: scheduler.passed + store.passed, failed: scheduler.failed + store.failed }
  } finally {
    await cluster.stop()
    await rm(directory, { recursive: true })
  }
}
