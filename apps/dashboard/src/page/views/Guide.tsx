/** For a person who sees a multi-Raft store for the first time: what is on the page, with the numbers that are on it now. */
import { splitQuestion, transferQuestion, useAsk } from "../parts/ask.ts"
import { counted } from "../parts/format.ts"
import { Term } from "../parts/Term.tsx"
import { useCluster } from "../state/useLive.ts"

export const Guide = () => {
  const { events, regions, replicas } = useCluster()
  const ask = useAsk()
  const largest = regions.reduce((best, region) => (region.bytes > best.bytes ? region : best), regions[0]!)
  const versions = regions.map((region) => region.version)
  const led = regions.find((region) => transferQuestion(region).storeIds.length > 0)
  return (
    <section className="panel guide" aria-labelledby="guide">
      <h2 id="guide">How to read this</h2>
      <dl>
        <dt>Regions</dt>
        <dd>
          All keys lie on one line, cut into {counted(regions.length, "piece")}. Each tile on the strip is one{" "}
          <Term name="region" />. Open one to see its keys.
        </dd>
        <dt>Peers and leaders</dt>
        <dd>
          Every region is kept {replicas} times. Below its tile, each bar is a copy, a <Term name="peer" />, in the lane
          of its <Term name="store" />. The thick one is the <Term name="leader" />: it takes all writes.{" "}
          {led && (
            <button type="button" className="link" onClick={() => ask(transferQuestion(led))}>
              Let another lead region {led.id}
            </button>
          )}
        </dd>
        <dt>Splits and epochs</dt>
        <dd>
          A region that grows too large is cut in two, and its <Term name="epoch" /> goes up. The highest is now v
          {Math.max(...versions)}. Open a tile to see its epoch.{" "}
          <button type="button" className="link" onClick={() => ask(splitQuestion(largest))}>
            Split region {largest.id} and watch
          </button>
        </dd>
        <dt>Transactions</dt>
        <dd>
          A <Term name="transaction" /> changes keys of several regions at once. The line below the strip ties them:
          rings are locks, and when the first is filled, it has happened.{" "}
          {events.some((event) => event.transaction) ? "Open one in the list to follow it." : "None has run lately."}
        </dd>
      </dl>
    </section>
  )
}
