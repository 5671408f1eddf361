/**
 * A process of `bench grow` or `bench steady`: `program.ts TASK`, where TASK is JSON. It prints one `Report` per line.
 */
import { writeSync } from "node:fs"
import { KvError, open } from "reefkv"
import { seededRandom } from "../process/seeded.ts"
import { orderOf, orders, receipts } from "./orders.ts"

export interface Data {
  readonly directory: string
  readonly engine: string
  readonly rows: number
  readonly rowBytes: number
}

interface Instance {
  readonly role: "instance"
  readonly host: string
  readonly peers: ReadonlyArray<string>
  readonly settings: Readonly<Record<string, string | number>>
}

export type Task = Data & ({ readonly role: "load" } | { readonly role: "steady"; readonly seconds: number } | Instance)

export type Report =
  | { readonly type: "cost"; readonly cpuSeconds: number; readonly seconds: number }
  | { readonly type: "opened"; readonly seconds: number }
  | { readonly type: "call"; readonly ms: number; readonly failure?: string }
  | { readonly type: "receipt"; readonly name: string }
  | { readonly type: "snapshot"; readonly bytes: number }
  | { readonly type: "failed-snapshot" }

/** An instance makes two reads and two writes a second. */
const instanceCallMs = 250
/** The steady load is five reads and five writes a second. */
const steadyStepMs = 200

const report = (one: Report): void => void writeSync(1, `${JSON.stringify(one)}\n`)

const reportCostOf = async (work: () => Promise<void>): Promise<void> => {
  const [before, startedMs] = [process.cpuUsage(), performance.now()]
  await work()
  const { system, user } = process.cpuUsage(before)
  report({ type: "cost", cpuSeconds: (system + user) / 1e6, seconds: (performance.now() - startedMs) / 1e3 })
}

const load = ({ directory, engine, rowBytes, rows }: Data) =>
  reportCostOf(async () => {
    await using db = await open(directory, { engine })
    function* all() {
      for (let id = 0; id < rows; id++) yield [[id], orderOf(id, rowBytes)] as const
    }
    await db.in(orders).load(all())
  })

const idsOf = ({ rows }: Data, seed: number) => {
  const random = seededRandom(seed)
  return () => Math.floor(random() * rows)
}

const verifyNote = ({ rowBytes }: Data, id: number, note: string | undefined): void => {
  if (note !== orderOf(id, rowBytes).note) throw new Error(`order ${id} is missing or wrong`)
}

const steady = async (data: Data, seconds: number): Promise<void> => {
  await using db = await open(data.directory, { engine: data.engine })
  const nextId = idsOf(data, 1)
  await reportCostOf(async () => {
    const startedMs = performance.now()
    for (let step = 1; step * steadyStepMs <= seconds * 1e3; step++) {
      const [written, read] = [nextId(), nextId()]
      await db.in(orders).put([written], orderOf(written, data.rowBytes, step % 4))
      verifyNote(data, read, (await db.in(orders).get([read]))?.note)
      await Bun.sleep(Math.max(0, startedMs + step * steadyStepMs - performance.now()))
    }
  })
}

const reportSnapshot = (message: string): void => {
  const bytes = /sent a snapshot of (\d+) bytes/.exec(message)?.[1]
  if (bytes !== undefined) report({ type: "snapshot", bytes: Number(bytes) })
  else if (message.includes("failed to send a snapshot")) report({ type: "failed-snapshot" })
}

/** Runs until it is killed. */
const instance = async (task: Data & Instance): Promise<void> => {
  const { directory, engine, host, peers, settings } = task
  const startedMs = performance.now()
  const db = await open(directory, {
    engine,
    cluster: { host, peers, settings: { ...settings, "log.level": "info" } },
    onEvent: (event) => {
      if (event.type === "node-log") reportSnapshot(event.message)
      else if (event.type === "node-stopped") console.error(event.error.message)
    }
  })
  report({ type: "opened", seconds: (performance.now() - startedMs) / 1e3 })
  const nextId = idsOf(task, peers.indexOf(host))
  const read = async (id: number) => verifyNote(task, id, (await db.in(orders).get([id]))?.note)
  const write = async (id: number, name: string) => {
    await db.transaction(async (tx) => {
      await tx.in(orders).patch([id], { status: 4 })
      await tx.in(receipts).put([name], id)
    })
    report({ type: "receipt", name })
  }
  let calls = 0
  // Calls start on a fixed schedule, so that a stall delays every call that falls into it.
  setInterval(async () => {
    const beganMs = performance.now()
    try {
      await (++calls % 2 === 0 ? read(nextId()) : write(nextId(), `${host} ${calls}`))
      report({ type: "call", ms: performance.now() - beganMs })
    } catch (error) {
      if (!(error instanceof KvError)) throw error
      report({ type: "call", ms: performance.now() - beganMs, failure: `${error.reason}: ${error.message}` })
    }
  }, instanceCallMs)
}

const task: Task = JSON.parse(process.argv[2] ?? "")
await (task.role === "load" ? load(task) : task.role === "steady" ? steady(task, task.seconds) : instance(task))
