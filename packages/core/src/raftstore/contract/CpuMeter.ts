/**
 * The CPU readings that a store sends with its heartbeats. The scheduler uses them to decide whether hot regions need
 * to be spread over other stores.
 */
import type { metapb } from "@reefkv/wire"
import { Context } from "effect"

/** Returns the averages since its last call, or undefined if they are not known. Each store needs a meter of its own. */
export type ReadCpu = () => metapb.CpuReport | undefined

/** By default a store reports no CPU readings. */
export const CpuMeter = Context.Reference<ReadCpu>("@reefkv/core/CpuMeter", { defaultValue: () => () => undefined })
