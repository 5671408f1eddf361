/** Loads many regions of a cluster, deletes their keys, and follows regions and disk while a client uses other keys. */
import { defaultSchedulerConfig } from "@reefkv/scheduler"
import { encodeMemcomparable } from "@reefkv/wire"
import { keyOf, randomBytes, seedDefault, seededRandom } from "../process/seeded.ts"
import { diskMb, inParallel, mb, median, memoryMb } from "./Subject.ts"
import { connectToBytes, pidsOf, regionsOf, type SubjectOptions, startCluster } from "./subjects.ts"

export interface DeletedSizes {
  readonly megabytes: number
  readonly regions: number
  /** The longest wait after the deletes. */
  readonly seconds: number
}

export interface Moment {
  /** Since the last delete. */
  readonly seconds: number
  readonly regions: number
  readonly diskMb: number
  readonly memoryMb: number
  /** The throughput of the client that uses other keys, since the previous sample. */
  readonly perSecond: number
  readonly latencyMs: number
}

export interface Deleted {
  /** With all data. */
  readonly before: Moment
  readonly after: ReadonlyArray<Moment>
}

export const regionsLeftMax = 5
export const diskShareMax = 0.2
const valueBytes = 10_000
const keysPerWrite = 20
const writers = 4
const otherKeys = 1_000
const otherClients = 4
const momentMs = 5_000
/** The rate before the deletes is measured for so many moments. */
const momentsBefore = 3

export const measureDeleted = async (subjectOptions: SubjectOptions, sizes: DeletedSizes): Promise<Deleted> => {
  const cluster = await startCluster(subjectOptions)
  const kv = await connectToBytes(cluster)
  const setMerges = (limit: number) =>
    fetch(`http://${cluster.schedulerAddress}/pd/api/v1/config`, {
      method: "POST",
      body: JSON.stringify({ "merge-schedule-limit": limit }),
      proxy: false
    }).then(async (response) => {
      if (!response.ok) throw new Error(`merges cannot be set: ${await response.text()}`)
    })
  const watch = async (forMs: number, seconds: () => number): Promise<Moment> => {
    const latencies: Array<number> = []
    const endMs = performance.now() + forMs
    const work = async (client: number): Promise<void> => {
      for (let i = client; performance.now() < endMs; i += otherClients) {
        const startMs = performance.now()
        await kv.transaction((txn) => txn.put(`other/${i % otherKeys}`, `${i}`))
        latencies.push(performance.now() - startMs)
      }
    }
    await Promise.all(Array.from({ length: otherClients }, (_, client) => work(client)))
    return {
      seconds: seconds(),
      regions: await regionsOf(cluster),
      diskMb: diskMb(subjectOptions.directory),
      memoryMb: memoryMb(pidsOf(cluster)),
      perSecond: (latencies.length * 1_000) / forMs,
      latencyMs: median(latencies)
    }
  }
  try {
    // Regions of a megabyte would be merged before their keys are deleted.
    await setMerges(0)
    const keys = Math.ceil((sizes.megabytes * mb) / valueBytes)
    const starts = Array.from({ length: sizes.regions }, (_, i) => Math.floor((i * keys) / sizes.regions))
    await cluster.control.split([...new Set(starts)].map((first) => encodeMemcomparable(keyOf(first))))
    const value = randomBytes(seededRandom(seedDefault), 2 * valueBytes)
    const forAllKeys = (change: "put" | "delete") =>
      inParallel(Math.ceil(keys / keysPerWrite), writers, (group) =>
        kv.transaction((txn) => {
          for (let i = group * keysPerWrite; i < Math.min(keys, (group + 1) * keysPerWrite); i++) {
            if (change === "delete") txn.delete(keyOf(i))
            else
              txn.put(
                keyOf(i),
                value.map((byte, at) => byte ^ (value[(at + i + 1) % value.length] ?? 0)).subarray(0, valueBytes)
              )
          }
        })
      )
    await forAllKeys("put")
    await watch(momentMs, () => 0)
    const before = await watch(momentsBefore * momentMs, () => 0)
    await forAllKeys("delete")
    await setMerges(defaultSchedulerConfig.mergeScheduleLimit)
    const deletedMs = performance.now()
    const seconds = () => (performance.now() - deletedMs) / 1_000
    const after: Array<Moment> = []
    for (let isDone = false; !isDone && seconds() < sizes.seconds;) {
      const moment = await watch(momentMs, seconds)
      after.push(moment)
      isDone = moment.regions <= regionsLeftMax && moment.diskMb <= diskShareMax * before.diskMb
    }
    return { before, after }
  } finally {
    await kv.close()
    await cluster.stop()
  }
}
