/** Signals one server under a light load, measures how long writes stand still, and brings the server back. */

import { sized } from "../tiny.ts"
import type { Trio } from "./Trio.ts"

export type Signal = "SIGKILL" | "SIGTERM" | "SIGSTOP"

export interface Pause {
  readonly system: string
  readonly signal: Signal
  readonly leadsAll: boolean
  /** The longest time between two successful writes of one caller. */
  readonly ms: number
  /** The errors of failed writes. */
  readonly errors: ReadonlyArray<string>
}

const callers = 4
const thinkMs = 2
/** Before the signal, and after the writes go on. A server that has just started refuses votes for an election timeout. */
const calmMs = sized(1_200, 100)
const pauseMsMax = 60_000

export const measurePause = async (trio: Trio, signal: Signal, leadsAll: boolean): Promise<Pause> => {
  const victim = await trio.chooseVictim(leadsAll)
  const child = trio.children[victim]!
  const errors: Array<string> = []
  let ms = 0
  let signalledMs = Number.POSITIVE_INFINITY
  let endMs = Number.POSITIVE_INFINITY
  const call = async (caller: number): Promise<void> => {
    for (let lastMs = performance.now(); lastMs < endMs; await Bun.sleep(thinkMs)) {
      if (performance.now() - lastMs > pauseMsMax) throw new Error(`${trio.name} does not go on: ${errors.at(-1)}`)
      try {
        await trio.write(`caller ${caller}`)
      } catch (error) {
        errors.push(String(error))
        continue
      }
      const nowMs = performance.now()
      if (nowMs > signalledMs) ms = Math.max(ms, nowMs - lastMs)
      lastMs = nowMs
    }
  }
  const disturb = async (): Promise<void> => {
    // At a random moment between two heartbeats.
    await Bun.sleep(calmMs * (1 + Math.random() / 2))
    signalledMs = performance.now()
    if (signal === "SIGSTOP") process.kill(child.pid, signal)
    else await child.stop(signal)
    endMs = performance.now() + calmMs
  }
  await Promise.all([disturb(), ...Array.from({ length: callers }, (_, caller) => call(caller))])
  if (signal === "SIGSTOP") process.kill(child.pid, "SIGCONT")
  else trio.children[victim] = trio.spawn(victim)
  return { system: trio.name, signal, leadsAll, ms, errors }
}
