/**
 * The node of a directory, which one of the processes on that directory runs (decision 33). All of them are clients of the cluster,
 * so a process that takes the node over changes nothing in its database.
 *
 *   guest ── the claim is free (claimNode.ts) ─▶ owner, with a NodeThread;   each of them ─▶ ended, by `stop` or by a failure
 */
import { createHash } from "node:crypto"
import { warnOfArgument } from "@reefkv/client/internal"
import { errorIn } from "@reefkv/database/internal"
import { KvError, type OnEvent } from "@reefkv/database/internal/api"
import { loadClaimNode, type NodeClaim, type NodeRecord, readRecord } from "./claimNode.ts"
import type { NodeStart } from "./messages.ts"
import { NodeThread } from "./NodeThread.ts"

/** A guest tries the lock so often, and an owner updates its record so often during the start. */
const lookEveryMs = 100
/** A new cluster has its replicas within this time. A large database takes longer, and serves meanwhile. */
export const replicasWaitMs = 60_000
/** A refused start of another process may remove the new directory during an attempt. */
const claimAttemptsMax = 3

export const flagsText = ({ flags }: NodeStart): string => JSON.stringify(Object.entries(flags).sort())

export class SharedNode {
  readonly listeners = new Set<{ readonly onEvent: OnEvent }>()
  /** Undefined while this process is a guest. */
  thread: NodeThread | undefined
  private readonly onServes = Promise.withResolvers<ReadonlyArray<string>>()
  private readonly onReplicated = Promise.withResolvers<void>()
  /** These three are as in NodeThread. */
  readonly serves = this.onServes.promise
  readonly replicated = this.onReplicated.promise
  readonly ended: Promise<KvError | undefined>
  /** `open` has returned, or can, with the node of another process. */
  hasServedAsGuest = false
  private readonly start: NodeStart
  private readonly directory: string
  private readonly identity: Pick<NodeRecord, "host" | "flags">
  private ownerWaitsFor = "its node is starting"
  private isStopped = false
  private wake: (() => void) | undefined

  constructor(start: NodeStart) {
    this.start = start
    this.directory = start.flags["node.data-dir"] ?? ""
    const flags = createHash("sha256").update(flagsText(start)).digest("hex")
    this.identity = { host: start.flags["node.host"] ?? "", flags }
    this.ended = this.run().catch((cause: unknown) => {
      this.isStopped = true
      if (cause instanceof KvError) return cause
      return Object.assign(errorIn("open", `the node in ${this.directory}: ${cause}`, "unavailable"), { cause })
    })
  }

  get waitsFor(): string {
    return this.thread?.waitsFor ?? `another process has this directory open, and ${this.ownerWaitsFor}`
  }
  get isEnding(): boolean {
    return this.isStopped || this.thread?.isEnding === true
  }

  stop(): Promise<KvError | undefined> {
    this.isStopped = true
    this.wake?.()
    void this.thread?.stop()
    return this.ended
  }

  private async run(): Promise<KvError | undefined> {
    const claimNode = await loadClaimNode(this.directory)
    let other: NodeRecord | undefined
    for (let failures = 0; !this.isStopped; ) {
      let claim: NodeClaim | undefined
      try {
        claim = claimNode()
        failures = 0
      } catch (error) {
        if (this.hasServedAsGuest) throw error
        // Usually the directory is unusable, and the node's start says best why. Its engines have locks of their own.
        if (++failures === claimAttemptsMax) return this.own(undefined)
        continue
      }
      if (claim !== undefined) return this.own(claim)
      if (!this.hasServedAsGuest) other = this.follow(other)
      await new Promise<void>((resolve) => {
        this.wake = resolve
        setTimeout(resolve, lookEveryMs).unref()
      })
    }
    return undefined
  }

  /** A record counts when it was read twice: a new owner replaces that of a killed one only a moment after it has the lock. */
  private follow(before: NodeRecord | undefined): NodeRecord | undefined {
    const record = readRecord(this.directory)
    if (record === undefined || record.flags !== before?.flags) return record
    const { flags, host } = this.identity
    if (record.host !== host) {
      const problem = `another process runs the node ${record.host} in ${this.directory}, so it cannot be ${host} too: give each node its own directory`
      throw errorIn("open", problem, "unavailable", "in-use")
    }
    this.ownerWaitsFor = record.waitsFor
    if (record.endpoints === undefined) return record
    if (record.flags !== flags) {
      const problem = `another process runs the node in ${this.directory} with other options, which apply until it ends`
      warnOfArgument("open", problem)
    }
    this.hasServedAsGuest = true
    this.onServes.resolve(record.endpoints)
    this.onReplicated.resolve()
    return record
  }

  private async own(claim: NodeClaim | undefined): Promise<KvError | undefined> {
    let hasServed = false
    let endpoints: ReadonlyArray<string> | undefined
    let published: string | undefined
    const timers: Array<ReturnType<typeof setTimeout>> = []
    const publish = (): void => {
      const record = { ...this.identity, waitsFor: this.thread?.waitsFor ?? "", endpoints }
      if (published === JSON.stringify(record)) return
      published = JSON.stringify(record)
      try {
        claim?.publish(record)
      } catch (error) {
        const message = `other processes cannot open ${this.directory}: ${error}`
        for (const { onEvent } of this.listeners) onEvent({ type: "node-log", level: "warning", message })
      }
    }
    const clearTimers = (): void => timers.splice(0).forEach(clearTimeout)
    try {
      // Whether a program ends by itself must not depend on the moment at which another one has ended.
      const thread = new NodeThread(this.start, { listeners: this.listeners, keepsProcess: !this.hasServedAsGuest })
      this.thread = thread
      publish()
      timers.push(setInterval(publish, lookEveryMs).unref())
      void thread.serves.then((found) => {
        hasServed = true
        // Before `open` returns, because the program may then wait synchronously for a script that opens the directory.
        const onReady = (): void => {
          clearTimers()
          endpoints = found
          if (!thread.isEnding) publish()
        }
        timers.push(setTimeout(onReady, replicasWaitMs).unref())
        void thread.replicated.then(onReady).then(this.onReplicated.resolve)
        this.onServes.resolve(found)
      })
      return await thread.ended
    } finally {
      clearTimers()
      claim?.release(hasServed)
    }
  }
}
