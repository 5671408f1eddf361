/** Links to the parents and children of a collection. */
import type { CollectionRow } from "@reefkv/server"
import { listLink } from "./route.ts"

const Link = ({ name }: { readonly name: string }) => (
  <a href={listLink(name)}>
    <bdi>{name}</bdi>
  </a>
)

export const References = ({
  collection: { name, referencedBy = [], references = [] }
}: {
  readonly collection: CollectionRow
}) =>
  references.length + referencedBy.length > 0 && (
    <section className="references" aria-label="References">
      {references.map(({ fields, parent }) => (
        <p key={JSON.stringify([fields, parent])}>
          Refers to <Link name={parent} /> by <code>{fields.join(", ")}</code>
        </p>
      ))}
      {referencedBy
        .filter((child) => child !== name)
        .map((child) => (
          <p key={child}>
            Referenced by <Link name={child} />
          </p>
        ))}
    </section>
  )
