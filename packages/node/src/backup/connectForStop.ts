/** The calls of stopWithBackup.ts over the network, with the TLS settings of `Security`. */
import { makePdClient, type PdClient } from "@reefkv/client"
import { confStateOf } from "@reefkv/core"
import { Security } from "@reefkv/rpc"
import {
  backuppb,
  defaultKeyspace,
  EMPTY,
  hasLongStopped,
  KEYSPACE_ID_DEFAULT,
  metapb,
  omittedKeyspace,
  pdpb,
  services
} from "@reefkv/wire"
import { Effect } from "effect"
import { askLeader, askReports } from "./askLeader.ts"
import { answerMs, call } from "./askStores.ts"
import { loadBackups } from "./backupArchive.ts"
import type { KnownStore, StoppingCluster } from "./stopWithBackup.ts"

/** A store answers a note that stops writes only when its running writes have ended. */
const drainMs = 3_000
const schedulerMs = 2_000
const regionsPerCall = 1_024

/** `address` is that of this process's scheduler, and `to` the name of its archive. */
export const connectForStop = Effect.fnUntraced(function* (address: string, to: string, flushAnswerMs: number) {
  const { answerDeadline, keyspacesWithData, passingGate } = yield* loadBackups
  const withSecurity = Effect.provideService(Security, yield* Security)
  const connectPd = passingGate(
    makePdClient({ endpoints: [address], timeoutMs: schedulerMs, refusedMs: answerMs, keepsProcess: true })
  )
  const withPd = <A>(use: (pd: PdClient, deadlineMs: number) => Effect.Effect<A, { readonly message: string }>) =>
    Effect.gen(function* () {
      return yield* use(yield* connectPd, yield* answerDeadline)
    }).pipe(
      Effect.scoped,
      Effect.mapError(({ message }) => `the schedulers have no leader: ${message}`),
      Effect.timeoutOrElse({ duration: schedulerMs, orElse: () => Effect.fail("the schedulers have no leader") }),
      withSecurity
    )
  const getMembers = pdpb.GetMembersRequest.create()
  let lastStores: ReadonlyArray<KnownStore> = []
  const cluster: StoppingCluster = {
    stores: withPd((pd, deadlineMs) =>
      Effect.map(pd.allStores(deadlineMs), (all) => {
        lastStores = all.filter(({ state }) => state !== metapb.StoreState.Tombstone)
        return lastStores
      })
    ),
    lastStores: () => lastStores,
    regions: withPd(
      Effect.fnUntraced(function* (pd, deadlineMs) {
        const found: Array<Effect.Success<StoppingCluster["regions"]>[number]> = []
        for (let start = EMPTY; ;) {
          const page = yield* pd.scanRegions({ start, end: EMPTY }, regionsPerCall, deadlineMs)
          for (const { leader, region } of page) {
            const configuration = confStateOf({
              peers: region.peers.map(({ role, storeId }) => ({ id: storeId, role }))
            })
            found.push({ configuration, leader: leader?.storeId ?? 0 })
          }
          start = page.at(-1)?.region.endKey ?? EMPTY
          if (start.length === 0) return found
        }
      })
    ),
    schedulers: withPd((pd, deadlineMs) => pd.call(services.PD.methods.GetMembers, getMembers, deadlineMs)).pipe(
      Effect.flatMap(({ members }) =>
        Effect.forEach(
          members.map(({ clientUrls }) => clientUrls[0]?.replace(/^\w+:\/\//, "") ?? ""),
          (member) =>
            Effect.map(
              Effect.isSuccess(call(member, services.PD.methods.GetMembers, getMembers, answerMs)),
              (answers) => ({
                address: member,
                answers
              })
            ),
          { concurrency: "unbounded" }
        )
      ),
      withSecurity
    ),
    note: (store, step, stopId = 0) =>
      call(
        store.address,
        services.Backup.methods.NoteStop,
        backuppb.NoteStopRequest.create({ node: address, step, stopId }),
        step > backuppb.StopStep.Leave ? drainMs : answerMs
      ).pipe(
        Effect.orElseSucceed(() => "silent" as const),
        withSecurity
      ),
    flush: askLeader([address], {
      method: "POST",
      path: `/backups/flush?to=${encodeURIComponent(to)}`,
      timeoutMs: flushAnswerMs
    }).pipe(
      Effect.asVoid,
      Effect.mapError(({ message }) => message),
      withSecurity
    ),
    isWithheld: Effect.mapBoth(withSecurity(askReports([address])), {
      onSuccess: (reports) => reports.some(({ is_withheld }) => is_withheld === true),
      onFailure: ({ message }) => message
    }),
    whyKeyspaceOmitted: Effect.gen(function* () {
      const reports = yield* askReports([address])
      // Only a backup of a cluster with API version V2 names its keyspace.
      if (reports.every(({ keyspace }) => keyspace === undefined)) return undefined
      const followed = reports.flatMap((one) => (hasLongStopped(one) ? [] : (one.keyspace ?? [])))
      const own = { apiVersion: "V2", keyspace: { id: KEYSPACE_ID_DEFAULT, name: defaultKeyspace } } as const
      const [name] = yield* passingGate(keyspacesWithData(yield* connectPd, [address], own, followed))
      return name && `${omittedKeyspace(name).text}, which has data`
    }).pipe(
      Effect.scoped,
      Effect.catch(({ message }) => Effect.succeed(`the other keyspaces were not checked: ${message}`)),
      withSecurity
    ),
    close: (timeoutMs) =>
      Effect.catch(
        Effect.asVoid(withSecurity(askLeader([address], { method: "POST", path: "/backups/close", timeoutMs }))),
        ({ message }) =>
          Effect.logWarning(
            `the archive ${to} has no record of this stop, so a new cluster restores it automatically only after \`reefkv ctl backup declare-dead\`: ${message}`
          )
      )
  }
  return cluster
})
