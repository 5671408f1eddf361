/** Records a scenario once, builds states that a power loss can leave, and lets the real program check each. */
import { cpSync, mkdtempSync, realpathSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { freeAddresses } from "@reefkv/node/testing"
import { Rng } from "@reefkv/sim"
import { messageOf } from "@reefkv/wire"
import { kindOf } from "./disk/DiskEvent.ts"
import { chooseMoments, type Moment } from "./moments.ts"
import { record } from "./record.ts"
import { scenarioNamed } from "./scenarios/all.ts"
import type { Sandbox } from "./scenarios/Scenario.ts"
import { runTask } from "./Task.ts"

export interface PlayOptions {
  readonly seed: string
  /** Before the scenario's `share` is applied. */
  readonly states: number
}

export interface Outcome {
  readonly states: number
  readonly failedStates: number
  /** Empty if all states hold, or if a control has failed as it must. */
  readonly errors: ReadonlyArray<string>
}

/** One process checks so many states side by side, because an open after a crash mostly waits. */
const statesAtOnce = 12
const addressesOfThreeNodes = 9

const remove = (path: string): void => rmSync(path, { recursive: true, force: true })

/** A seed does not repeat the timing of threads. So after an error the failed states stay, as they were before their check. */
export const play = async (scenario: string, options: PlayOptions): Promise<Outcome> => {
  const home = realpathSync(mkdtempSync(join(tmpdir(), "reefkv-power-")))
  const sandbox = {
    home,
    root: join(home, "disk"),
    addresses: freeAddresses(addressesOfThreeNodes),
    seed: options.seed
  }
  const { failures, states } = await checkStates(scenario, sandbox, options).catch((cause: unknown) => {
    throw new Error(`${messageOf(cause)} (the files are in ${home})`, { cause })
  })
  const { mustFailWith } = scenarioNamed(scenario)
  const isBlind = mustFailWith !== undefined && !failures.some((failure) => mustFailWith.test(failure))
  const errors = isBlind ? [`no state fails with ${mustFailWith}`, ...failures] : mustFailWith ? [] : failures
  if (errors.length === 0) remove(home)
  return { states, failedStates: failures.length, errors }
}

const checkStates = async (
  scenario: string,
  sandbox: Sandbox,
  { seed, states }: PlayOptions
): Promise<{ readonly states: number; readonly failures: ReadonlyArray<string> }> => {
  const { ignoredSyncs, isSerial, share = 1 } = scenarioNamed(scenario)
  const { acks, disk, events } = await record(scenario, sandbox)
  const rng = new Rng(`${seed} ${scenario}`)
  const moments = chooseMoments(events, Math.ceil(states * share), rng, scenarioNamed(scenario))
  let applied = 0
  const build = ({ at, loss }: Moment, number: number) => {
    for (const event of events.slice(applied, at)) {
      if (event.type === "ack") acks[event.name] = Math.max(acks[event.name] ?? 0, event.number)
      else if (event.type !== "synced" || !ignoredSyncs?.test(event.path)) disk.apply(event)
    }
    applied = at
    const original = join(sandbox.home, `state-${number}`)
    const root = isSerial ? sandbox.root : `${sandbox.root}-${number}`
    disk.writeState(original, loss, rng)
    cpSync(original, root, { recursive: true })
    const when = `after "${kindOf(events[at - 1]!)}", keeping names: ${loss.names}, bytes: ${loss.bytes}`
    return { root, acks: { ...acks }, original, when }
  }
  const failures: Array<string> = []
  const atOnce = isSerial ? 1 : statesAtOnce
  for (let done = 0; done < moments.length; done += atOnce) {
    const batch = moments.slice(done, done + atOnce).map((moment, i) => build(moment, done + i))
    const problems: ReadonlyArray<string | null> = JSON.parse(await runTask({ scenario, sandbox, part: batch }))
    for (const [i, { original, root, when }] of batch.entries()) {
      if (problems[i] === null) remove(original)
      else failures.push(`${problems[i]} (${original}, ${when})`)
      remove(root)
    }
  }
  return { states: moments.length, failures }
}
