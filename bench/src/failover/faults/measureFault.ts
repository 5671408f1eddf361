/** Gives one server a fault under a light load, and records the writes, a watch and the status until the time is over. */
import type { Machine } from "../../process/Machine.ts"
import { seedDefault, seededRandom } from "../../process/seeded.ts"
import { type Fault, inject } from "./inject.ts"
import { keyAt, keyCount, type Role, type Subject } from "./Subject.ts"

export interface FaultResult {
  readonly system: string
  readonly fault: Fault
  /** The longest time between two successful writes of one caller, and between two changes in the watch. */
  readonly writePauseMs: number
  readonly watchPauseMs: number
  /** The successful writes in each second of the fault. */
  readonly writes: ReadonlyArray<number>
  readonly errors: ReadonlyArray<string>
  readonly status: { readonly text: string; readonly afterMs: number } | undefined
}

const callers = 8
const thinkMs = 10
/** A server that has just started refuses votes for an election timeout. */
const calmMs = 2_000
const statusIntervalMs = 250

/** `times` are ascending, from the start of the fault. */
export const longestPause = (times: ReadonlyArray<number>, endMs: number): number =>
  [...times, endMs].reduce((longest, ms, i) => Math.max(longest, ms - (times[i - 1] ?? 0)), 0)

export const measureFault = async (
  subject: Subject,
  machines: ReadonlyArray<Machine>,
  { fault, role, seconds }: { readonly fault: Fault; readonly role: Role; readonly seconds: number }
): Promise<FaultResult> => {
  const victim = await subject.prepare(role)
  const random = seededRandom(seedDefault)
  const written = Array.from({ length: callers }, (): Array<number> => [])
  const watched: Array<number> = []
  const errors: Array<string> = []
  let status: FaultResult["status"]
  let beganMs = Number.POSITIVE_INFINITY
  const faultMs = seconds * 1_000
  const sinceMs = () => performance.now() - beganMs
  const record = (times: Array<number>): void => {
    const ms = sinceMs()
    if (ms >= 0 && ms < faultMs) times.push(ms)
  }
  let isOver = false
  /** Each caller has keys of its own, so that no transaction has a conflict. */
  const call = async (caller: number): Promise<void> => {
    for (; !isOver; await Bun.sleep(thinkMs)) {
      await subject.write(keyAt(Math.floor((random() * keyCount) / callers) * callers + caller)).then(
        () => record(written[caller]!),
        (error) => isOver || errors.push(String(error))
      )
    }
  }
  const readStatus = async (): Promise<void> => {
    for (; !isOver && status === undefined; await Bun.sleep(statusIntervalMs)) {
      const text = await subject.problem()
      if (text !== undefined && !isOver) status = { text, afterMs: sinceMs() }
    }
  }
  await subject.watch(() => record(watched))
  for (let caller = 0; caller < callers; caller++) void call(caller)
  try {
    await Bun.sleep(calmMs)
    await subject.release()
    const others = machines.filter((_, i) => i !== victim)
    const end = await inject(fault, { machine: machines[victim]!, child: subject.children[victim]!, others })
    beganMs = performance.now()
    void readStatus()
    await Bun.sleep(faultMs)
    isOver = true
    await end()
  } finally {
    isOver = true
  }
  const writes = new Array<number>(seconds).fill(0)
  for (const ms of written.flat()) writes[Math.floor(ms / 1_000)]!++
  const writePauseMs = Math.max(...written.map((times) => longestPause(times, faultMs)))
  const watchPauseMs = longestPause(watched, faultMs)
  return { system: subject.name, fault, writePauseMs, watchPauseMs, writes, errors, status }
}
