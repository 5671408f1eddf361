/** For a person who sees a multi-Raft store for the first time: what is on the page, with the numbers that are on it now. */
import { splitQuestion, transferQuestion, useAsk } from "../parts/ask.ts"
import { counted } from "../parts/format.ts"
import { Term } from "../parts/Term.tsx"
import { useCluster } from "../state/useLive.ts"

export const Guide = () => {
  const { events, regions, replicas } = useCluster()
  const ask = useAsk()
  if (regions.length === 0) {
    return (
      <section className="panel guide" aria-labelledby="guide">
        <h2 id="guide">The map is empty</h2>
        <p className="empty">
          The first <Term name="store" /> that joins creates a <Term name="region" /> for all keys. The map shows it
          without a reload.
        </p>
      </section>
    )
  }
  const largest = regions.reduce((best, region) => (region.bytes > best.bytes ? region : best))
  const versions = regions.map((region) => region.version)
  const led = regions.find((region) => transferQuestion(region).storeIds.length > 0)
  return (
    <section className="panel guide" aria-labelledby="guide">
      <h2 id="guide">How to read the map</h2>
      <dl>
        <dt>Regions</dt>
        <dd>
          The sorted keys are divided into {counted(regions.length, "range")}. Each range is a <Term name="region" />,
          drawn as a tile in the top strip. Click a tile to see the region's details.
        </dd>
        <dt>Peers and leaders</dt>
        <dd>
          Each region should have {counted(replicas, "replica")}. A replica is also called a <Term name="peer" />, and
          is drawn as a bar in the row of its <Term name="store" />. The thick bar is the <Term name="leader" />, which
          handles all writes.{" "}
          {led && (
            <button type="button" className="link" onClick={() => ask(transferQuestion(led))}>
              Transfer the leader of region {led.id}
            </button>
          )}
        </dd>
        <dt>Splits and epochs</dt>
        <dd>
          A region that grows too large is split, which increases the version in its <Term name="epoch" />. The highest
          version is now {Math.max(...versions)}.{" "}
          <button type="button" className="link" onClick={() => ask(splitQuestion(largest))}>
            Split region {largest.id} and watch
          </button>
        </dd>
        <dt>Transactions</dt>
        <dd>
          A <Term name="transaction" /> can change keys in several regions atomically. A line below the strip connects
          those regions, and each ring on it stands for locks. The transaction is committed once its first ring is
          filled.{" "}
          {events.some((event) => event.transaction)
            ? "Open a transaction in the list of events to see its steps."
            : "No transaction has run recently."}
        </dd>
      </dl>
    </section>
  )
}
