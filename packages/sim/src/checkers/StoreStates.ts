/**
 * Tracks the state of each store in the scheduler (Up, Offline, Tombstone), and checks that a tombstone store never
 * joins again.
 */
import type { SchedulerEvent } from "@reefkv/scheduler"
import { metapb, type StoreId } from "@reefkv/wire"
import type { World } from "../world/World.ts"
import type { Checker } from "./Checker.ts"

const { StoreState } = metapb

export class StoreStates implements Checker {
  private readonly states = new Map<StoreId, metapb.StoreState>()
  private readonly world: World

  constructor(world: World) {
    this.world = world
  }

  isTombstone(storeId: StoreId): boolean {
    return this.states.get(storeId) === StoreState.Tombstone
  }
  /** True if the store is being removed, or was removed. */
  isLeaving(storeId: StoreId): boolean {
    const state = this.states.get(storeId)
    return state !== undefined && state !== StoreState.Up
  }

  /** Call this when the scheduler loses its data, because all stores then join again. */
  forget(): void {
    this.states.clear()
  }

  onSchedulerEvent(event: SchedulerEvent): void {
    if (event.type === "StoreJoined") {
      if (this.states.has(event.storeId)) this.world.fail(`store ${event.storeId} joins a second time`)
      this.states.set(event.storeId, StoreState.Up)
    } else if (event.type === "StoreStateChanged") this.onState(event.storeId, event.to)
  }
  /**
   * Records a store's state, and fails if a tombstone changes state. Besides events, this is also called for the
   * scheduler's responses, because a scheduler that crashes just after saving a change emits no event.
   */
  onState(storeId: StoreId, state: metapb.StoreState): void {
    if (this.isTombstone(storeId) && state !== StoreState.Tombstone) {
      this.world.fail(`store ${storeId} was a tombstone, and is in state ${state} now`)
    }
    this.states.set(storeId, state)
  }
  onStoreHeartbeat(storeId: StoreId): () => void {
    const wasTombstone = this.isTombstone(storeId)
    return () => {
      if (wasTombstone) this.world.fail(`the scheduler accepted a heartbeat of store ${storeId}, which was removed`)
    }
  }
}
