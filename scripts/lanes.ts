/**
 * Divides the system tests among lanes. Two files with clusters run at a time, because the timers of
 * clusters need cores that are free. A third lane uses the time that they spend waiting. A lane that has finished its own
 * files takes files of the others, so the lanes end together wherever new tests are added. Without files of its own,
 * the third lane starts a file with a cluster only while a core is idle.
 *
 * The third lane can use only one core while both clusters wait. So a fourth lane starts when the build of the clients has
 * ended. It takes only files that hardly compete for the cores: those that wait, and simulations at the lowest priority.
 */
import type { Report } from "./report.ts"
import { isCrowded, isOffline, isPatient, isSimulated, isWaiting, patientRank } from "./tiers.ts"

/** The files of one `bun test`. Each start costs seconds for loading and compiling, but a long batch cannot be shared. */
const offlineBatchSize = 8
const patientBatchSize = 4
const simulatedBatchSize = 2
/** The lanes that take any file. */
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
  /** Runs a batch of the fourth lane, whose low priority is below that of `run`. Without it there are three lanes. */
  readonly runSpare?: (batch: Batch) => Promise<Report>
  /** Resolves when `afterOnline` can begin. Until then the first lane takes other files. */
  readonly prepared?: Promise<unknown>
  /** Answers after it has watched the machine for a while. */
  readonly hasIdleCore?: () => Promise<boolean>
}

const waitingLast = (a: string, b: string): number => Number(isWaiting(a)) - Number(isWaiting(b))

export const runLanes = async (lanes: Lanes): Promise<ReadonlyArray<Report>> => {
  const { afterOnline, files, hasIdleCore, hasOwnNetworks, prepared, run, runSpare } = lanes
  const patient = files.filter(isPatient).sort((a, b) => patientRank(a) - patientRank(b))
  const offline = hasOwnNetworks ? files.filter(isOffline).sort(waitingLast) : []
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
  const take = (queue: Array<string>, sizeMax: number) => {
    const size = Math.min(sizeMax, Math.ceil(queue.length / laneCount))
    // Such a file runs fewer tests at a time, which Bun can set only for a whole batch.
    const crowdedAt = queue.slice(0, size).findIndex(isCrowded)
    return queue.splice(0, crowdedAt < 0 ? size : Math.max(1, crowdedAt))
  }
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
  // The queues end with the files that this lane may take.
  const fourthLane = async (): Promise<void> => {
    await preparation
    if (runSpare === undefined) return
    if (offline.some(isWaiting)) {
      const some = offline.splice(offline.findIndex(isWaiting))
      reports.push(await runSpare({ files: some, kind: "offline", isLowPriority: false }))
    }
    while (patient.some(isSimulated)) {
      const some = patient.splice(patient.findIndex(isSimulated), simulatedBatchSize)
      reports.push(await runSpare({ files: some, kind: "patient", isLowPriority: true }))
    }
  }
  await Promise.all([firstLane(), hasOwnNetworks && sharedFiles(), thirdLane(), fourthLane()])
  return reports
}
