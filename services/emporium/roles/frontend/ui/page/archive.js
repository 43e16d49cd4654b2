// The archive's state, which the catalog's leader reports.

import { dateTime, duration } from "./dom.js";

/** {lag, verified, warning}, where `warning` tells whether the archive is late or has a problem. Null without an archive. */
export function archiveOf({ replicas, health }) {
  const leader = replicas.find((each) => each.leading && "archive_lag_seconds" in each);
  if (!leader) return null;
  const { archive_lag_seconds: seconds, archive_verified_at: at } = leader;
  const lag = seconds ? duration(seconds * 1000) : "0 s";
  const warning = health.problems.some(({ kind }) => kind.startsWith("archive"));
  return { lag, verified: at ? `verified ${dateTime(at)}` : "not verified yet", warning };
}
