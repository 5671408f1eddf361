/** Sentences about stores that several views share. */
import type { StoreRow } from "@reefkv/server/dashboard"
import { counted } from "./format.ts"

export const isInTrouble = ({ fault, liveness }: StoreRow): boolean => liveness !== "alive" || fault !== undefined

/** `slow disk`. */
export const faultText = ({ fault }: StoreRow): string | undefined => fault?.replaceAll("-", " ")

/** `3 stores keep 12 regions, with 3 replicas of each.` */
export const keepsText = (stores: number, regions: number, replicas: number): string =>
  `${counted(stores, "store")} ${stores === 1 ? "keeps" : "keep"} ${counted(regions, "region")}, with ${counted(replicas, "replica")}${regions === 1 ? "" : " of each"}.`
