/**
 * Divides the system tests among three lanes. Two files with clusters run at a time, because the timers of
 * clusters need cores that are free. A third lane uses the time that they spend waiting. A lane that has finished its own
 * files takes files of the others, so the lanes end together wherever new tests are added. Without files of its own,
 * the third lane starts a file with a cluster only while a core is idle.
 */
import type { Report } from "./report.ts"
import { isOffline, isPatient, patientRank } from "./tiers.ts"

/** The files of one `bun test`. Each start costs seconds for loading and compiling, but a long batch cannot be shared. */
const offlineBatchSize = 8
const patientBatchSize = 4
const laneCount = 3

export interface Batch {
  readonly files: ReadonlyArray<string>
  readonly kind: "online" | "offline" | "patient"
  readonly isLowPriority: boolean
}

export interface Lanes {
  readonly files: ReadonlyArray<string>
  readonly hasOwnNetworks: boolean
  readonly run: (batch: Batch) => Promise<Report>
  /** Runs in the first lane after its files, because it needs the network too. */
  readonly afterOnline: () => Promise<ReadonlyArray<Report>>
  /** Resolves when `afterOnline` can begin. Until then the first lane takes other files. */
  readonly prepared?: Promise<unknown>
  /** Answers after it has watched the machine for a while. */
  readonly hasIdleCore?: () => Promise<boolean>
}

export const runLanes = async (lanes: Lanes): Promise<ReadonlyArray<Report>> => {
  const { afterOnline, files, hasIdleCore, hasOwnNetworks, prepared, run } = lanes
  const patient = files.filter(isPatient).sort((a, b) => patientRank(a) - patientRank(b))
  const offline = hasOwnNetworks ? files.filter(isOffline) : []
  const online = files.filter((file) => !patient.includes(file) && !offline.includes(file))
  const reports: Array<Report> = []

  let isPrepared = false
  const preparation = Promise.resolve(prepared).then(() => {
    isPrepared = true
  })

  const runBatch = async (kind: Batch["kind"], some: ReadonlyArray<string>, isLowPriority = false) => {
    if (some.length > 0) reports.push(await run({ files: some, kind, isLowPriority }))
  }
  // The last batches are smaller, or one lane would run a whole batch after the others have ended.
  const take = (queue: Array<string>, sizeMax: number) =>
    queue.splice(0, Math.min(sizeMax, Math.ceil(queue.length / laneCount)))
  const sharedFiles = async (isWanted = () => true): Promise<void> => {
    while (offline.length > 0 && isWanted()) await runBatch("offline", take(offline, offlineBatchSize))
    while (patient.length > 0 && isWanted()) await runBatch("patient", take(patient, patientBatchSize))
  }
  const firstLane = async (): Promise<void> => {
    await runBatch("online", online)
    await sharedFiles(() => !isPrepared)
    reports.push(...(await afterOnline()))
    await sharedFiles()
  }
  const thirdLane = async (): Promise<void> => {
    while (patient.length > 0) await runBatch("patient", take(patient, patientBatchSize), true)
    while (hasIdleCore !== undefined && offline.length > 0) {
      if (await hasIdleCore()) await runBatch("offline", take(offline, 1))
    }
  }
  await Promise.all([preparation, firstLane(), hasOwnNetworks && sharedFiles(), thirdLane()])
  return reports
}
