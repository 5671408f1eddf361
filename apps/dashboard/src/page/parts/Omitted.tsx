import { whole } from "./format.ts"

/** The note below a list that shows only its newest entries. Renders nothing if the list is complete. */
export const Omitted = ({ shown, of }: { readonly shown: number; readonly of: number }) =>
  shown < of && (
    <p className="empty">
      These are the newest {whole(shown)} of {whole(of)}.
    </p>
  )
