/**
 * Runs the scheduler of a node, as a member of the scheduler group or as a standby. A member that learns that it was
 * removed from the group deletes its folder and continues as a standby, while the node's store keeps running.
 */

import { existsSync, readdirSync, rmdirSync } from "node:fs"
import { rename, rm } from "node:fs/promises"
import { dirname, join } from "node:path"
import { checkApiVersion, peekIdent } from "@reefkv/core"
import { emptyPeek } from "@reefkv/engine"
import { GroupError } from "@reefkv/scheduler"
import type { DashboardOptions } from "@reefkv/server"
import { ConfigProblems, listen, MemberServer } from "@reefkv/server"
import { Context, Effect, Exit, Fiber, Layer, Scope } from "effect"
import { loadEngine } from "../servers/engines.ts"
import { memberProcess, parseClusterId, type SchedulerValues } from "../servers/schedulerProcess.ts"
import { apiVersions, type StoreValues } from "../servers/storeProcess.ts"
import type { Upgrade } from "../servers/upgrade.ts"
import { parseAddress } from "../settings/address.ts"
import { StartError } from "../settings/command.ts"
import { prepareNodeFolder, schedulerEngineOf } from "./nodeFolder.ts"
import type { NodeValues } from "./nodeParts.ts"

/**
 * Deletes a scheduler's folder. It is renamed first, so that a crash cannot leave a partly deleted folder in its place.
 */
const deleteFolder = (folder: string, whose: "a removed" | "an unused") =>
  Effect.tryPromise({
    try: async () => {
      const aside = join(dirname(folder), ".removed")
      await rm(aside, { recursive: true, force: true })
      // The memory engine has no folder.
      await rename(folder, aside).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== "ENOENT") throw error
      })
      await rm(aside, { recursive: true, force: true })
    },
    catch: (cause) => new StartError({ message: `${folder} of ${whose} scheduler cannot be deleted: ${String(cause)}` })
  })

/**
 * Deletes the folder if it is empty. That happens if the peers refuse the node's start after its folder was created.
 */
const deleteIfEmpty = (folder: string) =>
  Effect.try(() => {
    if (existsSync(folder) && readdirSync(folder).length === 0) rmdirSync(folder)
  }).pipe(Effect.catch(({ cause }) => Effect.logWarning(`the empty folder ${folder} stays: ${String(cause)}`)))

/**
 * Checks that all ports of the node are free, so that the node does not join a group and fail afterwards. Returns the
 * identity of the node's store.
 */
const inspect = Effect.fnUntraced(function* (member: SchedulerValues, { server, storage }: StoreValues) {
  for (const address of [member.server.addr, server.addr, server.statusAddr]) {
    yield* listen(yield* parseAddress("node.host", address))
  }
  const engine = yield* loadEngine(storage.engine)
  return yield* peekIdent(yield* engine.peek?.(storage.dataDir) ?? Effect.succeed(emptyPeek))
}, Effect.scoped)

export const startNodeMember = Effect.fnUntraced(function* (
  { node, recovery }: NodeValues,
  parts: { readonly member: SchedulerValues; readonly store: StoreValues },
  dashboardFiles: DashboardOptions["files"] | undefined,
  upgrade: Upgrade
) {
  const folder = parts.member.storage.dataDir
  const all = yield* Scope.fork(yield* Effect.scope)
  const ident = yield* inspect(parts.member, parts.store)
  // The store checks this too, but only after the scheduler's start has upgraded the whole directory.
  yield* checkApiVersion(ident, apiVersions[parts.store.storage.apiVersion])
  const member = { ...parts.member, storage: { ...parts.member.storage, engine: yield* schedulerEngineOf(parts) } }
  const foundClusterId = ident?.clusterId
  const lostClusterId = yield* parseClusterId(recovery.clusterId)
  if (lostClusterId !== undefined && foundClusterId !== undefined && lostClusterId !== foundClusterId) {
    const problem = `recovery.cluster-id: this node's store belongs to cluster ${foundClusterId}, not to ${lostClusterId}`
    return yield* new ConfigProblems({ problems: [problem] })
  }
  // Only a node with a store recovers the cluster. A node without a store cannot confirm the cluster id, so it only
  // joins that cluster.
  const isRecovering = lostClusterId !== undefined && foundClusterId !== undefined
  const seating = { seats: Number(node.schedulers), replaceAfterMs: node.replaceAfterMs }
  const open = Effect.fnUntraced(function* (storeClusterId: typeof foundClusterId) {
    const isNew = !existsSync(folder)
    yield* prepareNodeFolder(member.storage)
    const scope = yield* Scope.fork(all)
    let server: MemberServer["Service"] | undefined
    // Delete a new folder that was never used, because peers that were slow or down during the first check can refuse
    // the node after its files are created. This finalizer is added first, so it runs last, when the files are closed.
    const deleteIfBlank = Effect.suspend(() =>
      isNew && server?.isBlank?.() === true ? deleteFolder(folder, "an unused") : Effect.void
    )
    yield* Scope.addFinalizer(
      scope,
      Effect.catch(deleteIfBlank, ({ message }) => Effect.logWarning(message))
    )
    const layer = memberProcess(
      member,
      dashboardFiles,
      { ...seating, storeClusterId, storeId: ident?.storeId, isRecovering },
      node.dashboardNames,
      upgrade
    )
    const context = yield* Layer.buildWithMemoMap(layer, yield* Layer.makeMemoMap, scope).pipe(
      Effect.tapError(() => (isNew ? deleteIfEmpty(folder) : Effect.void))
    )
    server = Context.get(context, MemberServer)
    return { scope, server }
  })
  const withFolder = <E>(error: E) =>
    error instanceof GroupError && error.needsEmptyDirectory === true
      ? new GroupError({ message: `${error.message}. For a node that is only its folder ${folder}` })
      : error
  let current = yield* Effect.mapError(open(foundClusterId ?? lostClusterId), withFolder)

  const untilRemoved = Effect.gen(function* () {
    const error = yield* Effect.flip(current.server.failed)
    if (error._tag !== "GroupError" || error.isRemoved !== true) return yield* Effect.fail(withFolder(error))
    const clusterId = current.server.clusterId || foundClusterId
    yield* Effect.logWarning("this node's scheduler was removed from the group: the node continues as a standby")
    yield* Effect.uninterruptible(
      Effect.andThen(Scope.close(current.scope, Exit.void), deleteFolder(folder, "a removed"))
    )
    current = yield* open(clusterId)
  })
  const running = yield* Effect.forkScoped(Effect.forever(untilRemoved))
  return {
    failed: Fiber.join(running),
    /** The id of the store in the node's directory, or undefined if the directory is empty. */
    foundStoreId: ident?.storeId,
    isRemovedWith: (storeId: number) => current.server.isRemovedWith?.(storeId) === true,
    localTso: () => current.server.localTso?.(),
    mayStartStore: (foundClusterId === undefined ? untilLed : untilMoved)(() => current.server),
    retire: Effect.suspend(() => current.server.retire)
  }
})

const lookAgainMs = 1_000
const movePollMs = 50

/**
 * Waits while the scheduler finds out whether its directory was moved or copied. The store of a copy must not start,
 * because it has the id of its original, and would register in its place.
 */
const untilMoved = Effect.fnUntraced(function* (server: () => MemberServer["Service"]) {
  while (server().isMoving?.() === true) yield* Effect.sleep(movePollMs)
})

/**
 * Waits until the scheduler group has a leader. It looks up the server again every second, because the server is
 * replaced if this member is removed.
 */
const untilLed = (server: () => MemberServer["Service"]): Effect.Effect<void> =>
  Effect.timeoutOrElse(
    Effect.suspend(() => server().isLed),
    { duration: lookAgainMs, orElse: () => untilLed(server) }
  )
