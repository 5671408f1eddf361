import { Term } from "../parts/Term.tsx"

/** For a map that shows more regions than there are pixels. */
export const DenseLegend = () => (
  <p className="caption legend">
    Each row is a store, and each column is a range of keys. A cell has a stronger colour where the store holds more
    than its share, and is red where the store does not answer. Click to zoom in.
  </p>
)

export const Legend = () => (
  <p className="caption legend">
    <span>
      <i className="mark leads" /> <Term name="leader">leader</Term>
    </span>
    <span>
      <i className="mark follows" /> <Term name="follower">follower</Term>
    </span>
    <span>
      <i className="mark learns" /> <Term name="learner">learner</Term>
    </span>
    <span>
      <i className="mark silent" /> does not answer
    </span>
    <span>
      <i className="mark ties" /> <Term name="transaction">transaction</Term>
    </span>
  </p>
)
