import type { PeerRow, RegionDetail, RegionRow } from "@reefkv/server"
import { whole } from "../parts/format.ts"
import { StoreName } from "../parts/StoreName.tsx"
import { Term } from "../parts/Term.tsx"
import { useCluster } from "../state/useLive.ts"

const roleOf = (peer: PeerRow, leaderStoreId: number): string => {
  if (peer.storeId === leaderStoreId) return "leader"
  return { voter: "follower", learner: "learner", incoming: "becoming a voter", demoting: "becoming a learner" }[
    peer.role
  ]
}

/** How Raft sends to a peer, in words. */
const states: { readonly [state: string]: string } = {
  probe: "the leader is probing its log",
  snapshot: "receiving a snapshot",
  replicate: "",
  leader: ""
}

export const Peers = ({
  region,
  detail
}: {
  readonly region: RegionRow
  readonly detail: RegionDetail | undefined
}) => {
  const { stores } = useCluster()
  return (
    <table>
      <thead>
        <tr>
          <th scope="col">
            <Term name="peer">Peer</Term>
          </th>
          <th scope="col">Role</th>
          <th scope="col" className="number">
            <Term name="lag">Lag</Term>
          </th>
        </tr>
      </thead>
      <tbody>
        {region.peers.map((peer) => {
          const progress = detail?.progress.find((one) => one.peerId === peer.id)
          const behind = progress && detail ? Math.max(0, detail.lastIndex - progress.matchIndex) : undefined
          const state =
            peer.health === "down" ? "does not answer" : (states[progress?.state ?? "replicate"] ?? progress?.state)
          return (
            <tr key={peer.id}>
              <td>
                <StoreName stores={stores} id={peer.storeId} />
              </td>
              <td>
                {roleOf(peer, region.leaderStoreId)}
                {state ? <small className={peer.health === "down" ? "bad" : ""}>{state}</small> : null}
              </td>
              <td className="number">
                {behind === undefined
                  ? "–"
                  : behind === 0
                    ? "none"
                    : behind === 1
                      ? "1 entry"
                      : `${whole(behind)} entries`}
              </td>
            </tr>
          )
        })}
      </tbody>
    </table>
  )
}
