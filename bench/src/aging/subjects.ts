/** The systems that age: ReefKV embedded and as a cluster, used through the package `reefkv`, and etcd. */
import { connect as connectBytes } from "@reefkv/client"
import { collection, connect, type Database, open, queue, unchecked } from "reefkv"
import { startEtcd } from "../cluster/etcd.ts"
import { type ReefCluster, startReef } from "../cluster/reefkv.ts"
import type { Done } from "../cluster/Target.ts"
import { keyOf } from "../process/seeded.ts"
import { inParallel, type Queue, type Subject } from "./Subject.ts"

export const agingEngines = ["sqlite", "rocksdb"] as const

export interface SubjectOptions {
  readonly engine: string
  readonly directory: string
  readonly lifeMs: number
}

const rows = collection("rows", { key: [Number], value: unchecked<Uint8Array>() })
const jobs = queue("jobs", { value: unchecked<number>() })
const jobRows = collection(jobs.name, { key: [String, Number, BigInt, Number], value: unchecked() })
const consumers = 64
const senders = 1
const messagesPerSend = 50
/** etcd's scans in this benchmark return fewer than 128 pairs. */
const etcdPage = 125

const queueIn = (db: Database): Queue => {
  let left = 0
  let onEmpty = (): void => {}
  let isConsumed = false
  const count = (): void => {
    if (--left === 0) onEmpty()
  }
  return {
    pass: async (messages) => {
      if (!isConsumed) db.in(jobs).consume(count, { concurrency: consumers })
      isConsumed = true
      left = messages
      const empty = new Promise<void>((resolve) => {
        onEmpty = resolve
      })
      await inParallel(Math.ceil(messages / messagesPerSend), senders, (group) =>
        db.transaction(async (tx) => {
          const end = Math.min(messages, (group + 1) * messagesPerSend)
          for (let i = group * messagesPerSend; i < end; i++) await tx.in(jobs).send(i)
        })
      )
      await empty
    },
    scan: async () => void (await db.in(jobRows).list().count())
  }
}

const subjectOf = (db: Database, rest: Pick<Subject, "pids" | "regions" | "close">): Subject => ({
  ...rest,
  write: (numbers, value) => db.in(rows).putMany(numbers.map((number) => [[number], value] as const)),
  scan: async (keys) => {
    const found = (await db.in(rows).list().toArray()).length
    if (found !== keys) throw new Error(`a scan has found ${found} of ${keys} keys`)
  },
  queue: queueIn(db)
})

export const startCluster = (
  subjectOptions: SubjectOptions,
  schedulerFlags: Readonly<Record<string, string>> = {}
): Promise<ReefCluster> =>
  startReef({
    ...subjectOptions,
    stores: 3,
    // Splits by load would change the speed in the first tenths, on a machine whose cores the stores share.
    schedulerFlags: {
      "schedule.gc-life-time": `${subjectOptions.lifeMs}ms`,
      "schedule.hot-region-schedule-limit": "0",
      ...schedulerFlags
    }
  })

export const pidsOf = ({ scheduler, stores }: ReefCluster): ReadonlyArray<number> => [
  scheduler.pid,
  ...stores.map(({ child }) => child.pid)
]

export const regionsOf = async ({ schedulerAddress }: ReefCluster): Promise<number> => {
  const response = await fetch(`http://${schedulerAddress}/status`, { proxy: false })
  return ((await response.json()) as { regions: { count: number } }).regions.count
}

export const clusterSubject = async (subjectOptions: SubjectOptions): Promise<Subject> => {
  const cluster = await startCluster(subjectOptions)
  const db = await connect(cluster.schedulerAddress)
  const close = () => db.close().then(cluster.stop)
  return subjectOf(db, { pids: pidsOf(cluster), regions: () => regionsOf(cluster), close })
}

export const embeddedSubject = async ({ directory, engine, lifeMs: historyMs }: SubjectOptions): Promise<Subject> => {
  const db = await open({ directory, engine, historyMs })
  return subjectOf(db, { pids: [process.pid], regions: async () => undefined, close: db.close })
}

export const connectToBytes = ({ schedulerAddress }: ReefCluster) => connectBytes(schedulerAddress)

/** etcd compacts its history after the same life time. It gives disk space back only when an operator defragments it. */
export const etcdSubject = async ({ directory, lifeMs }: Omit<SubjectOptions, "engine">): Promise<Subject> => {
  const etcd = await startEtcd(directory, [
    "--auto-compaction-mode",
    "periodic",
    "--auto-compaction-retention",
    `${lifeMs}ms`
  ])
  const call = (send: (done: Done) => void) =>
    new Promise<void>((resolve, reject) =>
      send((ok) => (ok ? resolve() : reject(new Error("etcd has refused a call"))))
    )
  return {
    write: (numbers, value) =>
      call((done) =>
        etcd.batchPut(
          numbers.map(keyOf),
          numbers.map(() => value),
          done
        )
      ),
    scan: async (keys) => {
      for (let at = 0; at < keys; at += etcdPage) await call((done) => etcd.scan(keyOf(at), etcdPage, done))
    },
    regions: async () => undefined,
    pids: etcd.pids,
    close: etcd.close
  }
}
