-- Values of `cf_default` stand in the order of their writes, with an index for their keys. So a new value does not write a
-- page for each scattered key: the index has a few pages for the keys of many.
DROP VIEW cf_default_readable;
--> statement-breakpoint
ALTER TABLE cf_default RENAME TO cf_default_old;
--> statement-breakpoint
CREATE TABLE cf_default (
  id INTEGER PRIMARY KEY NOT NULL,
  key BLOB NOT NULL UNIQUE,
  sum INTEGER NOT NULL,
  value BLOB NOT NULL
) STRICT;
--> statement-breakpoint
INSERT INTO cf_default (key, sum, value) SELECT key, sum, value FROM cf_default_old ORDER BY key;
--> statement-breakpoint
DROP TABLE cf_default_old;
--> statement-breakpoint
-- For people: the key as hex and as text with a dot for each unprintable byte.
CREATE VIEW cf_default_readable AS
SELECT
  hex(key) AS key_hex,
  (
    WITH RECURSIVE printed (i, text) AS (
      SELECT 0, ''
      UNION ALL
      SELECT i + 1, text || CASE
        WHEN substr(hex(key), 2 * i + 1, 2) BETWEEN '20' AND '7E' THEN CAST(substr(key, i + 1, 1) AS TEXT)
        ELSE '.'
      END
      FROM printed
      WHERE i < length(key)
    )
    SELECT text FROM printed WHERE i = length(key)
  ) AS key_text,
  length(value) AS value_bytes,
  hex(substr(value, 1, 64)) AS value_start_hex
FROM cf_default;
--> statement-breakpoint
PRAGMA user_version = 3;
