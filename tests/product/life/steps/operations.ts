/** What operators do: deploys and rollbacks, restarts, backups and restores. */
import { join } from "node:path"
import { expectSame } from "../checks.ts"
import type { Life } from "../live.ts"
import { storm } from "./traffic.ts"

export const deploy = async ({ count, fleet }: Life, { how, slot, version }) => {
  count(version > fleet.versions[slot] ? "deploy forwards" : "deploy backwards")
  fleet.versions[slot] = version
  await fleet.servers[slot][how]()
  await fleet.fill()
}

/** Makes the call `step.change` during a storm. If its server ends meanwhile, the next one makes it again. */
export const changeSchema = async (life: Life, step) => {
  const { change, slot } = step
  const server = life.fleet.servers[slot]
  const answer = server.attempt({ type: change })
  await storm(life, step)
  const { error } = await answer
  if (error !== undefined && !server.isLeaving) throw new Error(`${change} has failed: ${error.message}`)
  if (error !== undefined) await life.fleet.servers[slot].ask(change)
  life.count(change)
}

export const checkOldIsRefused = async ({ fleet }: Life) => {
  const { error } = await fleet.servers[0].attempt({ type: "readAsVersion", version: 2 })
  expectSame("after the upgrade, the answer to a read of version 2", error?.reason, "other-shape")
}

export const backup = async (life: Life, { isIncremental, slot }) => {
  const { count, fleet, lastBackup, model, root } = life
  const folder = join(root, `backup-${count("backup")}`)
  await fleet.servers[slot].ask("backup", { folder, since: isIncremental ? lastBackup.folder : undefined })
  life.lastBackup = { folder, model: model.copy() }
}

/** The application moves to a new directory, and loses what it has written since the backup. */
export const restore = async (life: Life, { slot }) => {
  const { count, fleet, lastBackup, root } = life
  await Promise.all(fleet.servers.map((server) => server.close()))
  fleet.directory = join(root, `restored-${count("restore")}`)
  await fleet.fill()
  await fleet.servers[slot].ask("restore", { folder: lastBackup.folder })
  life.model = lastBackup.model.copy()
}
