import type { ClusterState } from "@reefkv/server"
import { createContext, useContext, useEffect, useState } from "react"
import { messageOf } from "./api.ts"
import { asSeen } from "./asSeen.ts"

/** The cluster that the page shows. Only views below the first state use it. */
export const ClusterContext = createContext<ClusterState | undefined>(undefined)

export const useCluster = (): ClusterState => {
  const cluster = useContext(ClusterContext)
  if (cluster === undefined) throw new Error("a view was drawn before the first state of the cluster")
  return asSeen(cluster)
}

/** True while the user has paused the page. */
export const HeldContext = createContext(false)

export interface Loaded<A> {
  readonly value: A | undefined
  readonly error: string
}

/**
 * Loads again at intervals while the component is there. A new `key` forgets the old value. A paused page keeps its
 * value, and loads only a value that it lacks.
 */
export const usePolled = <A>(
  key: string,
  load: () => Promise<A>,
  intervalMs: number | ((value: A | undefined) => number)
): Loaded<A> => {
  const [loaded, setLoaded] = useState<Loaded<A> & { readonly key: string }>({ key, value: undefined, error: "" })
  const held = useContext(HeldContext)
  // biome-ignore lint/correctness/useExhaustiveDependencies: the key names everything that `load` depends on.
  useEffect(() => {
    if (held && loaded.key === key && loaded.value !== undefined) return
    let timer: ReturnType<typeof setTimeout> | undefined
    let gone = false
    const again = async (): Promise<void> => {
      let value: A | undefined
      try {
        value = await load()
        if (!gone) setLoaded({ key, value, error: "" })
      } catch (error) {
        if (!gone)
          setLoaded((before) => ({
            key,
            value: before.key === key ? before.value : undefined,
            error: messageOf(error)
          }))
      }
      if (gone || (held && value !== undefined)) return
      timer = setTimeout(again, typeof intervalMs === "number" ? intervalMs : intervalMs(value))
    }
    void again()
    return () => {
      gone = true
      clearTimeout(timer)
    }
  }, [key, intervalMs, held])
  return loaded.key === key ? loaded : { value: undefined, error: "" }
}
