/**
 * What the map shows between two states: tiles that glide to their new edges, replicas that grow and shrink. Every value
 * follows its target, so a new state may come at any time. Without motion the values are their targets.
 */
import type { PeerRow, RegionRow } from "@reefkv/server"

/** Parts of a lane's height. */
export const LEADER = 1
export const FOLLOWER = 0.34

export interface Bar {
  peer: PeerRow
  height: number
  target: number
}

export interface Tile {
  region: RegionRow
  left: number
  right: number
  targetLeft: number
  targetRight: number
  /** 1 just after a change of leader, range or members, then fading. */
  news: number
  readonly bars: Map<number, Bar>
}

const GLIDE_MS = 110
const FADE_MS = 900
const STILL = 0.0005

export class Motion {
  tiles: ReadonlyArray<Tile> = []
  #byId = new Map<number, Tile>()

  readonly #reduced: () => boolean

  constructor(reduced: () => boolean) {
    this.#reduced = reduced
  }

  set(regions: ReadonlyArray<RegionRow>, edges: Float64Array): void {
    const first = this.#byId.size === 0
    const before = this.#byId
    const tiles = regions.map((region, i) => {
      const left = edges[i]!
      const right = edges[i + 1]!
      const tile = before.get(region.id) ?? {
        region,
        left,
        right,
        targetLeft: left,
        targetRight: right,
        news: 1,
        bars: new Map()
      }
      if (isNews(tile.region, region)) tile.news = 1
      Object.assign(tile, { region, targetLeft: left, targetRight: right })
      setBars(tile)
      return tile
    })
    if (!first) cutFromNeighbours(tiles, before)
    this.tiles = tiles
    this.#byId = new Map(tiles.map((tile) => [tile.region.id, tile]))
    if (first || this.#reduced()) this.#arrive()
  }

  /** Moves everything on; false when nothing moves any more. */
  step(elapsedMs: number): boolean {
    const glide = 1 - Math.exp(-elapsedMs / GLIDE_MS)
    let moving = false
    const follow = (value: number, target: number): number => {
      const next = value + (target - value) * glide
      if (Math.abs(target - next) < STILL) return target
      moving = true
      return next
    }
    for (const tile of this.tiles) {
      tile.left = follow(tile.left, tile.targetLeft)
      tile.right = follow(tile.right, tile.targetRight)
      tile.news = Math.max(0, tile.news - elapsedMs / FADE_MS)
      if (tile.news > 0) moving = true
      for (const [storeId, bar] of tile.bars) {
        bar.height = follow(bar.height, bar.target)
        if (bar.height === 0) tile.bars.delete(storeId)
      }
    }
    return moving
  }

  #arrive(): void {
    for (const tile of this.tiles) {
      Object.assign(tile, { left: tile.targetLeft, right: tile.targetRight, news: 0 })
      for (const [storeId, bar] of tile.bars) {
        bar.height = bar.target
        if (bar.target === 0) tile.bars.delete(storeId)
      }
    }
  }
}

const isNews = (before: RegionRow, after: RegionRow): boolean =>
  before.leaderStoreId !== after.leaderStoreId || before.version !== after.version || before.confVer !== after.confVer

const setBars = (tile: Tile): void => {
  for (const bar of tile.bars.values()) bar.target = 0
  for (const peer of tile.region.peers) {
    const target = peer.storeId === tile.region.leaderStoreId ? LEADER : FOLLOWER
    const bar = tile.bars.get(peer.storeId)
    if (bar === undefined) tile.bars.set(peer.storeId, { peer, height: 0, target })
    else Object.assign(bar, { peer, target })
  }
}

/** A new region begins as the left part of the tile that it was cut from. */
const cutFromNeighbours = (tiles: ReadonlyArray<Tile>, before: ReadonlyMap<number, Tile>): void => {
  let run: Array<Tile> = []
  for (const tile of tiles) {
    run.push(tile)
    if (!before.has(tile.region.id)) continue
    if (run.length > 1) {
      const { left, right } = tile
      const total = tile.targetRight - run[0]!.targetLeft
      for (const part of run) {
        part.left = left + ((part.targetLeft - run[0]!.targetLeft) / total) * (right - left)
        part.right = left + ((part.targetRight - run[0]!.targetLeft) / total) * (right - left)
        // The replicas exist already: they were parts of the old region's.
        for (const bar of part.bars.values()) if (part !== tile) bar.height = FOLLOWER
      }
    }
    run = []
  }
}
