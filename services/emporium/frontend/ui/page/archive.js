// The archive's lag, which the catalog's leader reports.

import { duration } from "./dom.js";

const LATE_S = 5;

/** {lag, warning}, where the warning is empty unless the archive is late. Null without an archive. */
export function archiveOf({ replicas }) {
  const leader = replicas.find((each) => each.leading && "archive_lag_seconds" in each);
  if (!leader) return null;
  const { archive_lag_seconds: seconds, archive_problem: problem } = leader;
  const lag = seconds ? duration(seconds * 1000) : "0 s";
  // The warning has no figure, because screen readers announce each change of it.
  return { lag, warning: seconds > LATE_S ? `the archive is late${problem && `: ${problem}`}` : "" };
}
