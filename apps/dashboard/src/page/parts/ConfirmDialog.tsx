import { useState } from "react"
import { api } from "../state/api.ts"
import { useCluster } from "../state/useLive.ts"
import type { Question } from "./ask.ts"
import { Confirm } from "./Confirm.tsx"

/** Confirms a change of the cluster, with the choice of a store if the change needs one. */
export const ConfirmDialog = (props: {
  readonly question: Question
  readonly onClose: () => void
  readonly onDone: (text: string) => void
}) => {
  const { question, onClose, onDone } = props
  const { stores } = useCluster()
  const [storeId, setStoreId] = useState(question.storeIds[0] ?? 0)
  return (
    <Confirm wording={question} run={() => api.act(question.action(storeId))} onClose={onClose} onDone={onDone}>
      {question.storeIds.length > 0 && (
        <label className="field">
          Store
          <select value={storeId} onChange={(event) => setStoreId(Number(event.target.value))}>
            {question.storeIds.map((id) => (
              <option key={id} value={id}>
                {id} at {stores.find((store) => store.id === id)?.address ?? "an unknown address"}
              </option>
            ))}
          </select>
        </label>
      )}
    </Confirm>
  )
}
