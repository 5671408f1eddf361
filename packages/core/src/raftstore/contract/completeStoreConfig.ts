/**
 * Fills in omitted settings. Each omitted setting gets its default, unless the default and the given settings together
 * would break a rule of `validateStoreConfig`. In that case the omitted setting is scaled to keep about the proportion
 * of the defaults. Given values never change, so given values that contradict each other are still refused.
 */
import { defaultStoreConfig, leaseBoundMs, type StoreConfig } from "./StoreConfig.ts"

type Name = keyof StoreConfig

const ticksPerHeartbeat = 5
/** The share of `leaseBoundMs` that is safe if clocks run 3 % too fast or too slow. */
const safeLeaseShare = 0.97 / 1.03
const leaseShare = 8 / 9
const valueShareOfEntry = 3 / 4
const keyShareOfEntry = 1 / 8
const regionGrowth = 1.5

export const completeStoreConfig = (given: Partial<StoreConfig>): StoreConfig => {
  const config = { ...defaultStoreConfig, ...given }
  const follow = (name: Name, value: number): void => {
    if (given[name] === undefined) config[name] = Math.min(Math.max(1, Math.floor(value)), Number.MAX_SAFE_INTEGER)
  }

  const isHeartbeatLate = () => config.heartbeatTicks >= config.electionTicks
  if (isHeartbeatLate()) follow("heartbeatTicks", config.electionTicks / ticksPerHeartbeat)
  if (isHeartbeatLate()) follow("electionTicks", config.heartbeatTicks * ticksPerHeartbeat)

  // The tick is never adjusted, because it is the unit of the other settings.
  const isLeaseLong = () => config.leaseMs > leaseBoundMs(config)
  if (isLeaseLong()) follow("leaseMs", leaseBoundMs(config) * leaseShare)
  if (isLeaseLong() && config.raftTickMs > 0) {
    follow("electionTicks", Math.ceil(config.leaseMs / safeLeaseShare / config.raftTickMs) + 1)
  }

  // Raise the entry size first, because lower limits for keys and values would reject writes that the store accepts by
  // default.
  const isEntrySmall = () => config.keyMaxBytes + config.valueMaxBytes >= config.raftEntryMaxBytes
  if (isEntrySmall()) follow("raftEntryMaxBytes", config.keyMaxBytes + config.valueMaxBytes / valueShareOfEntry + 1)
  if (isEntrySmall()) {
    const entryBytes = config.raftEntryMaxBytes
    const roomBytes = entryBytes - (given.valueMaxBytes ?? 0) - 1
    follow("keyMaxBytes", Math.min(config.keyMaxBytes, entryBytes * keyShareOfEntry, roomBytes))
    follow("valueMaxBytes", (entryBytes - config.keyMaxBytes) * valueShareOfEntry)
  }

  for (const [split, max] of [
    ["regionSplitBytes", "regionMaxBytes"],
    ["regionSplitKeys", "regionMaxKeys"]
  ] as const) {
    if (config[split] > config[max]) follow(split, config[max] / regionGrowth)
    if (config[split] > config[max]) follow(max, config[split] * regionGrowth)
  }
  return config
}
