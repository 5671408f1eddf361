/**
 * Three nodes, of which one leads the schedulers and all regions, and is killed while the clients write. Each program has the
 * address of that node only. It prints `ready` after some transactions, and repeats those that fail, as an application would. When
 * its standard input ends, with the address of another node, the node is dead: it writes some more, prints its longest pause, and
 * reads all that was confirmed.
 */
import { join } from "node:path"
import { awaitCondition, fetchJson, freeAddresses, makeWorkplace, spawnProcess } from "@reefkv/node/testing"
import { type Counts, countsOf, totalLine } from "./counts.ts"

const main = join(import.meta.dir, "../../packages/reefkv/src/cli/reefkv.ts")
const startTimeoutMs = 120_000
const programTimeoutMs = 240_000
/** Of what a failed program wrote to its standard error. */
const errorCharactersMax = 2_000

interface Answers {
  readonly leader: { readonly name: string }
  readonly regions: {
    readonly regions: ReadonlyArray<{
      readonly id: number
      readonly leader?: { readonly store_id: number }
      readonly peers: ReadonlyArray<{ readonly role_name: string }>
    }>
  }
}

export interface FailoverProgram {
  readonly name: string
  readonly command: (address: string) => ReadonlyArray<string>
}

const startProgram = ({ command, name }: FailoverProgram, address: string) => {
  const child = Bun.spawn([...command(address)], { stdin: "pipe", stdout: "pipe", stderr: "pipe" })
  const deadline = setTimeout(() => child.kill(), programTimeoutMs)
  const ready = Promise.withResolvers<void>()
  const read = async (): Promise<string> => {
    let output = ""
    for await (const text of child.stdout.pipeThrough(new TextDecoderStream())) {
      output += text
      if (/^ready$/m.test(output)) ready.resolve()
    }
    ready.resolve()
    return output
  }
  const ended = Promise.all([read(), new Response(child.stderr).text(), child.exited])
  const finish = async (): Promise<Counts> => {
    const [output, errors, exitCode] = await ended
    clearTimeout(deadline)
    // The clients' own log lines begin with a bracketed time.
    const lines = output.split("\n").filter((line) => !/^(ready$|\[20|$)/.test(line) && !totalLine.test(line))
    console.log(`\n== ${name}, while the leader's node is killed\n${lines.join("\n")}`)
    const counts = countsOf(output, exitCode)
    if (counts.failed > 0) console.log(`FAIL exit code ${exitCode}:\n${errors.slice(-errorCharactersMax)}`)
    return counts
  }
  const onKilled = async (survivor: string): Promise<void> => {
    // A program that has ended early has no reader; `finish` reports it.
    if (child.exitCode !== null) return
    await child.stdin.write(survivor)
    await child.stdin.end()
  }
  return { ready: ready.promise, onKilled, finish }
}

export const runFailover = async (programs: ReadonlyArray<FailoverProgram>): Promise<ReadonlyArray<Counts>> => {
  if (programs.length === 0) return []
  await using workplace = makeWorkplace()
  await using running = new AsyncDisposableStack()
  const peers = freeAddresses(3)
  const nodes = peers.map((host, i) => {
    const args = ["node", "--data", join(workplace.directory, `${i}`), "--host", host, "--peers", peers.join()]
    const node = spawnProcess({ name: `node ${host}`, main, args: args })
    return running.adopt(node, async () => void (await node.kill()))
  })
  const lines = await Promise.all(nodes.map((node) => node.waitForLine(/^store (\d+) of cluster/, startTimeoutMs)))
  const read = async <Path extends keyof Answers>(path: Path) =>
    (await fetchJson(peers[0]!, `/pd/api/v1/${path}`)) as Answers[Path]
  const gatherLeaders = async (): Promise<number | undefined> => {
    const leader = peers.indexOf((await read("leader")).name)
    const storeId = Number(lines[leader]?.[1])
    const { regions } = await read("regions")
    if (regions.some(({ peers }) => peers.filter(({ role_name }) => role_name === "Voter").length < 3)) return undefined
    const elsewhere = regions.filter((region) => region.leader?.store_id !== storeId)
    for (const { id } of elsewhere) {
      // It is refused while the region has another operator. The next look asks again.
      const body = JSON.stringify({ name: "transfer-leader", region_id: id, to_store_id: storeId })
      await fetch(`http://${peers[0]}/pd/api/v1/operators`, { method: "POST", body, proxy: false })
    }
    return elsewhere.length === 0 ? leader : undefined
  }
  const awaitLeader = () => awaitCondition("one node leads everything", gatherLeaders, startTimeoutMs)
  const address = peers[await awaitLeader()]!
  const started = programs.map((program) => startProgram(program, address))
  await Promise.all(started.map(({ ready }) => ready))
  const victim = await awaitLeader()
  await nodes[victim]!.kill()
  await Promise.all(started.map(({ onKilled }) => onKilled(peers[(victim + 1) % peers.length]!)))
  const counts: Array<Counts> = []
  for (const { finish } of started) counts.push(await finish())
  return counts
}
