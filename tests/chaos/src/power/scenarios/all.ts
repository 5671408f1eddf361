import { backups } from "./backups.ts"
import { cluster } from "./cluster.ts"
import { controls } from "./controls.ts"
import { embedded, shrinking } from "./embedded.ts"
import type { Scenario, Scenarios } from "./Scenario.ts"
import { salvaged } from "./salvaged.ts"
import { tinyLimits } from "./tinyLimits.ts"
import { upgrades } from "./upgrades.ts"

const groups: Readonly<Record<string, Scenarios>> = {
  control: controls,
  sqlite: { ...embedded("sqlite"), ...cluster("sqlite"), ...tinyLimits("sqlite") },
  rocksdb: { ...embedded("rocksdb"), ...cluster("rocksdb"), ...tinyLimits("rocksdb") },
  shrink: shrinking,
  upgrade: upgrades,
  backup: backups,
  salvage: salvaged
}

/** Each has the form `group/name`. */
export const scenarioNames: ReadonlyArray<string> = Object.entries(groups).flatMap(([group, scenarios]) =>
  Object.keys(scenarios).map((name) => `${group}/${name}`)
)

export const scenarioNamed = (fullName: string): Scenario => {
  const [group = "", name = ""] = fullName.split("/")
  const scenario = groups[group]?.[name]
  if (scenario === undefined) throw new Error(`there is no scenario ${fullName}`)
  return scenario
}
