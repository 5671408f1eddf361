/** Upgrades all folders of a node together, before its scheduler or any of its stores opens a file. */
import type { UpgradeProgress } from "@reefkv/embedded"
import { serveUnready } from "@reefkv/server"
import { Effect, Scope } from "effect"
import { type Upgrade, upgradeWithLog } from "../servers/upgrade.ts"
import { parseAddress } from "../settings/address.ts"
import type { NodeParts } from "./nodeParts.ts"

/** During the upgrade, `/ready` of the first store's status port shows the progress. */
export const upgradeNode = (
  directory: string,
  { host, store }: NodeParts,
  onStep: (progress: UpgradeProgress) => Effect.Effect<void>
): Upgrade =>
  Effect.scopedWith((scope) => {
    let reason = ""
    const serve = Effect.flatMap(parseAddress("node.host", store.server.statusAddr), (address) =>
      serveUnready(address, host, () => reason)
    ).pipe(
      Scope.provide(scope),
      // The store reports a port that stays unusable.
      Effect.catch((error) => Effect.logWarning(`the status port cannot show the upgrade: ${error}`))
    )
    return upgradeWithLog(directory, (progress) => {
      const isFirst = reason === ""
      reason = progress.message
      return Effect.andThen(isFirst ? serve : Effect.void, onStep(progress))
    })
  })
