/**
 * The node of a directory that several processes may have open. One process, the owner, runs the node; the other
 * processes are guests (decision 33). All of them use the cluster as clients, so a guest's database keeps working
 * unchanged when that guest takes over the node.
 *
 * A guest becomes the owner, with a NodeThread, when it gets the claim (claimNode.ts). `stop` or a failure ends either
 * state.
 */
import { createHash } from "node:crypto"
import { errorIn, KvError, type OnEvent, print } from "@reefkv/database"
import { loadClaimNode, type NodeClaim, type NodeRecord, readRecord } from "./claimNode.ts"
import type { NodeStart } from "./messages.ts"
import { NodeThread } from "./NodeThread.ts"

/** The interval at which a guest tries to take the lock, and at which an owner updates its record during the start. */
const lookEveryMs = 100
/**
 * How long `open` waits for the replicas. A new cluster creates them within this time. A large database takes longer,
 * and serves requests meanwhile.
 */
export const replicasWaitMs = 60_000
/**
 * How often a failed claim is attempted. A claim can fail because another process, whose start was refused, removes the
 * new directory at that moment.
 */
const claimAttemptsMax = 3
/**
 * After an owner of 0.14, a guest leaves the free node to the guests of 0.14 for this long, because they could not run it
 * after the upgrade of its files. They hold no lock by which they could be recognised, but look every `lookEveryMs`.
 */
const deferMs = 1_000

/**
 * The flags that all users of a node must agree on. `security.insecure` is left out, because it only permits the
 * start.
 */
export const flagsText = ({ flags: { "security.insecure": _, ...flags } }: NodeStart): string =>
  JSON.stringify(Object.entries(flags).sort())

export class SharedNode {
  readonly listeners = new Set<{ readonly onEvent: OnEvent }>()
  /** Undefined while this process is a guest. */
  thread: NodeThread | undefined
  private readonly onServes = Promise.withResolvers<ReadonlyArray<string>>()
  private readonly onReplicated = Promise.withResolvers<string | undefined>()
  /** `serves`, `replicated` and `ended` have the same meaning as in NodeThread. */
  readonly serves = this.onServes.promise
  readonly replicated = this.onReplicated.promise
  readonly ended: Promise<KvError | undefined>
  /** True once this process has found the node of another process ready, so that `open` can return. */
  hasServedAsGuest = false
  private readonly start: NodeStart
  private readonly directory: string
  private readonly identity: Pick<NodeRecord, "host" | "flags">
  private ownerWaitsFor = "its node is starting"
  private ownerUpgradeSteps = 0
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
  /** A number that changes while the node's files are being upgraded. */
  get upgradeSteps(): number {
    return this.thread?.upgradeSteps ?? this.ownerUpgradeSteps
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
    let defers = false
    for (let failures = 0; !this.isStopped;) {
      let claim: NodeClaim | undefined
      try {
        claim = claimNode()
        failures = 0
      } catch (error) {
        if (this.hasServedAsGuest) throw error
        // Start the node without a claim. The directory is usually unusable, and the node's start gives the best error
        // message. This is safe, because the engines have their own locks.
        if (++failures === claimAttemptsMax) return this.own(undefined)
        continue
      }
      if (claim !== undefined && !defers) return this.own(claim)
      claim?.release(true)
      const pauseMs = claim === undefined ? lookEveryMs : deferMs
      if (claim !== undefined) defers = false
      else {
        // An owner removes its record before it releases the claim, so a missing record says nothing.
        const record = readRecord(this.directory)
        if (record !== undefined) defers = record.upgradeSteps === undefined
        if (!this.hasServedAsGuest) other = this.follow(record, other)
      }
      await new Promise<void>((resolve) => {
        this.wake = resolve
        setTimeout(resolve, pauseMs).unref()
      })
    }
    return undefined
  }

  /**
   * Takes the owner's record, and resolves `serves` once the owner is ready. A record is trusted only after two reads
   * agree, because a new owner replaces a killed owner's record only a moment after it takes the lock.
   */
  private follow(record: NodeRecord | undefined, before: NodeRecord | undefined): NodeRecord | undefined {
    if (record === undefined || record.flags !== before?.flags) return record
    const { flags, host } = this.identity
    if (record.host !== host) {
      const problem = `another process runs the node ${record.host} in ${this.directory}, so it cannot be ${host} too: give each node its own directory`
      throw errorIn("open", problem, "unavailable", "in-use")
    }
    this.ownerWaitsFor = record.waitsFor
    this.ownerUpgradeSteps = record.upgradeSteps ?? 0
    if (record.endpoints === undefined) return record
    // Only warn, because a deploy that changes the options starts the new process before it stops the old one.
    if (record.flags !== flags && !this.hasServedAsGuest) {
      print(`open: another process runs the node in ${this.directory} with other options, which apply until it ends`)
    }
    this.hasServedAsGuest = true
    this.onServes.resolve(record.endpoints)
    this.onReplicated.resolve(undefined)
    return record
  }

  private async own(claim: NodeClaim | undefined): Promise<KvError | undefined> {
    let hasServed = false
    let endpoints: ReadonlyArray<string> | undefined
    let published: string | undefined
    const timers: Array<ReturnType<typeof setTimeout>> = []
    const publish = (): void => {
      const record = {
        ...this.identity,
        waitsFor: this.thread?.waitsFor ?? "",
        upgradeSteps: this.upgradeSteps,
        endpoints
      }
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
      // A former guest's node does not keep the process alive. Otherwise, whether the program exits by itself would
      // depend on when the previous owner ended.
      const thread = new NodeThread(this.start, { listeners: this.listeners, keepsProcess: !this.hasServedAsGuest })
      this.thread = thread
      publish()
      timers.push(setInterval(publish, lookEveryMs).unref())
      void thread.serves.then((found) => {
        hasServed = true
        // Publish the endpoints before `open` returns, because the program may then wait synchronously for a script
        // that opens the same directory.
        const onReady = (): void => {
          clearTimers()
          endpoints = found
          if (!thread.isEnding) publish()
        }
        timers.push(setTimeout(onReady, replicasWaitMs).unref())
        void thread.replicated.then((lacks) => {
          onReady()
          this.onReplicated.resolve(lacks)
        })
        this.onServes.resolve(found)
      })
      return await thread.ended
    } finally {
      clearTimers()
      claim?.release(hasServed)
    }
  }
}
