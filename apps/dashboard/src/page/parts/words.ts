/** Sentences about stores and balancers that several views share. */
import type { SchedulerRow, StoreRow } from "@reefkv/server"
import { counted } from "./format.ts"

export const isInTrouble = ({ fault, liveness }: StoreRow): boolean => liveness !== "alive" || fault !== undefined

/** `slow disk`. */
export const faultText = ({ fault }: StoreRow): string | undefined => fault?.replaceAll("-", " ")

/** `3 stores keep 12 regions, with 3 replicas of each.` */
export const keepsText = (stores: number, regions: number, replicas: number): string =>
  `${counted(stores, "store")} ${stores === 1 ? "keeps" : "keep"} ${counted(regions, "region")}, with ${counted(replicas, "replica")}${regions === 1 ? "" : " of each"}.`

/** These balancers run only while they are needed. The scheduler reports them as paused at other times. */
const onDemand = new Set(["evict-slow-store", "evict-leader"])

export const balancerText = ({ idleBecause, name, paused }: SchedulerRow): string => {
  if (paused) return onDemand.has(name) ? "runs only when a store must give up its leaders" : "paused"
  return idleBecause === "" ? "active" : idleBecause
}
